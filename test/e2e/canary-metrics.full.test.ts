/** The HookTemplate of the canary guide, on real nodes with a Prometheus that discovers and scrapes their pods. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { stringify } from 'yaml';
import { findCondition } from '../../core/util/conditions.ts';
import type { GameDeployment } from '../../crds/game-deployment.ts';
import { findPorts } from '../../tools/devstack/ports.ts';
import { REAL_NODE_PREREQUISITES } from '../../tools/devstack/real-nodes/prerequisites.ts';
import { respondsOk } from '../../tools/devstack/servers.ts';
import { eventually } from '../support/eventually.ts';
import {
  buildMeteredFleet,
  buildMeteredGame,
  buildScrapeConfig,
  findLastHookRun,
  GUIDE_MONITOR,
  GUIDE_TEMPLATE,
  meteredImage,
  publishMeteredGame,
} from '../support/metered-game.ts';
import { describeWith } from '../support/prerequisites.ts';
import { podsOf, useRealNodes } from './fixture.ts';

describeWith(REAL_NODE_PREREQUISITES, 'a canary that Prometheus judges', () => {
  const cluster = useRealNodes({ components: ['temporal', 'prometheus'] });
  let address: string;

  // The stack's own Prometheus cannot reach pods, so a second one runs in their network.
  beforeAll(async () => {
    const { dir, binaries, kubeconfig } = cluster.stack;
    const { network, sockets } = cluster.stack.realCluster();
    await publishMeteredGame(cluster.stack);
    const discovery = { kubeconfig_file: kubeconfig };
    const podLabels = { action: 'labelmap', regex: '__meta_kubernetes_pod_label_(.+)' };
    const scrapeConfigs = [
      buildScrapeConfig(GUIDE_MONITOR.spec.selector.matchLabels.app, discovery),
      { ...buildScrapeConfig('labeled', discovery, [podLabels]), scrape_interval: '3s' },
      buildScrapeConfig('match', discovery),
    ];
    const configPath = join(dir, 'pod-prometheus.yaml');
    writeFileSync(configPath, stringify({ scrape_configs: scrapeConfigs }));
    const { port } = await findPorts(['port']);
    address = `http://127.0.0.1:${port}`;
    await sockets.exposeToHost(port);
    const args = [
      `--config.file=${configPath}`,
      `--storage.tsdb.path=${join(dir, 'pod-prometheus')}`,
      `--web.listen-address=127.0.0.1:${port}`,
    ];
    const isReady = () => respondsOk(`${address}/-/ready`);
    const spec = { name: 'pod-prometheus', command: binaries.prometheus, args, isReady, logPath: '' };
    await cluster.stack.startProcess(network.wrapNetwork(spec));
  });

  const ask = async (query: string) =>
    (await fetch(`${address}/api/v1/query?query=${encodeURIComponent(query)}`)).text();

  /** The hook is the guide's, with this Prometheus's address. */
  async function applyHook(name: string, query = '') {
    const template = structuredClone(GUIDE_TEMPLATE);
    Object.assign(template.spec.metrics[0]!.provider.prometheus!, { address }, query && { query });
    await cluster.apply({ ...template, metadata: { name } });
  }

  async function start(name: string, tag: string, { query = '', args = [] as object[] } = {}) {
    await applyHook(name, query);
    await cluster.apply(buildMeteredGame(name, tag, { templateName: name, args }));
    const target = `gamedeployment/${name}`;
    await cluster.waitFor(target, 'Ready');
    const uids = (await podsOf(cluster, name)).map(({ metadata }) => metadata.uid);
    const observe = async () => ({
      conditions: await cluster.kubectl('get', target, '-o=jsonpath={.status.conditions}'),
      run: (await findLastHookRun(cluster, name))?.status,
      pods: (await podsOf(cluster, name)).map(({ metadata, status }) => {
        const [game] = status?.containerStatuses ?? [];
        return `${metadata.uid} ${game?.ready && game.image?.split(':').at(-1)}`;
      }),
    });
    const runs = (image: string) =>
      eventually(`the same pods run ${image}`, observe, {
        until: ({ pods }) => pods.join() === uids.map((uid) => `${uid} ${image}`).join(),
      });
    return {
      target,
      runs,
      /** Without this, a query could pass for lack of data. */
      isScraped: () =>
        eventually(
          `Prometheus has the requests of ${name}`,
          () => ask(`count(requests_total{job="${name}",code="200"})`),
          {
            until: (answer) => answer.includes('"2"'),
          },
        ),
      async isStopped(image: string) {
        await cluster.setImage(target, meteredImage(image));
        return eventually(`${image} is aborted`, observe, {
          until({ conditions, pods }) {
            expect(pods.filter((pod) => pod.endsWith(image)).length).toBeLessThan(2);
            return conditions.includes('RolloutAborted');
          },
        });
      },
      async passes(image: string) {
        await cluster.setImage(target, meteredImage(image));
        await runs(image);
        await cluster.waitFor(target, 'Ready');
        const [result] = (await findLastHookRun(cluster, name))?.status?.metricResults ?? [];
        expect(result).toMatchObject({ failed: 0, inconclusive: 0, error: 0 });
        expect(result?.successful).toBeGreaterThan(0);
      },
    };
  }

  test.concurrent('stops a bad version in place, and passes its fix', async () => {
    const lobby = await start(GUIDE_MONITOR.spec.selector.matchLabels.app, 'good');
    await lobby.isScraped();
    const { run } = await lobby.isStopped('bad');
    expect(JSON.parse(run!.value!)).toEqual([expect.closeTo(0.3)]);
    await lobby.runs('good');

    await cluster.holdfast('retry', lobby.target);
    await cluster.holdfast('promote', lobby.target, '--yes');
    await lobby.runs('bad');
    await cluster.waitFor(lobby.target, 'Ready');
    await lobby.passes('fix');
  });

  test.concurrent("stops a fleet's version that fails half its matches, and passes its fix", async () => {
    const target = 'gamedeployment/match';
    await applyHook('match');
    await cluster.apply(buildMeteredFleet('match', 'good'));
    await cluster.waitFor(target, 'Ready');
    let [matches, nextAtMs] = [0, 0];
    /** Allocates a match every five seconds, until the rollout to the image has ended. */
    async function play(image: string) {
      await cluster.setImage(target, meteredImage(image));
      const { generation } = (await cluster.get(target)).metadata;
      for (;;) {
        const { status }: GameDeployment = await eventually('the next match is due', () => cluster.get(target), {
          until: ({ status }) => Date.now() >= nextAtMs && status.observedGeneration === generation,
        });
        const { reason = '' } = findCondition(status?.conditions, 'Progressing') ?? {};
        const [result] = (await findLastHookRun(cluster, 'match'))?.status?.metricResults ?? [];
        if (['RolloutAborted', 'RolloutCompleted'].includes(reason)) return { reason, result };
        const id = `--id=${matches % 2 === 0 ? 'swamp' : 'plains'}-${matches}`;
        await eventually('a server is claimed', () => cluster.holdfast('claim', target, id));
        [matches, nextAtMs] = [matches + 1, Date.now() + 5_000];
        expect(matches, `the rollout to ${image} does not end`).toBeLessThan(200);
      }
    }

    expect(await play('bad')).toMatchObject({ reason: 'RolloutAborted', result: { failed: 3, error: 0 } });
    const { reason, result } = await play('fix');
    expect({ reason, ...result }).toMatchObject({ reason: 'RolloutCompleted', failed: 0, inconclusive: 0, error: 0 });
    expect(result?.successful).toBeGreaterThan(2);
  });

  test.concurrent('stops a version that Prometheus does not scrape', async () => {
    const game = await start('unscraped', 'good', { args: [{ name: 'MaxWindow', value: '10s' }] });
    expect((await game.isStopped('bad')).conditions).toContain('the query returned no series');
  });

  test.concurrent('passes a fix by a query that selects the revision label', async () => {
    const errors = 'requests_total{code="500",controller_revision_hash="{{ args.CanaryRevision }}"}';
    const game = await start('labeled', 'bad', { query: `sum(rate(${errors}[2m])) or vector(0)` });
    await game.isScraped();
    await game.passes('fix');
  });
});
