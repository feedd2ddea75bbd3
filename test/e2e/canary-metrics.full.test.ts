/** The HookTemplate of the canary guide, on real nodes with a Prometheus that discovers and scrapes their pods. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { stringify } from 'yaml';
import type { HookRun } from '../../crds/hook-run.ts';
import type { HookTemplate } from '../../crds/hook-template.ts';
import { findPorts } from '../../tools/devstack/ports.ts';
import { BUSYBOX_IMAGE } from '../../tools/devstack/real-nodes/node-config.ts';
import { REAL_NODE_PREREQUISITES } from '../../tools/devstack/real-nodes/prerequisites.ts';
import { respondsOk } from '../../tools/devstack/servers.ts';
import { findManifests } from '../integration/docs/guide-manifests.ts';
import { ROOT } from '../support/commands.ts';
import { eventually } from '../support/eventually.ts';
import { describeWith } from '../support/prerequisites.ts';
import { podsOf, useRealNodes } from './fixture.ts';

const GUIDE = findManifests(readFileSync(join(ROOT, 'docs/guides/canary.md'), 'utf8')).flat();
const TEMPLATE = GUIDE.find(({ kind }) => kind === 'HookTemplate') as HookTemplate;
const MONITOR = GUIDE.find(({ kind }) => kind === 'PodMonitor') as unknown as {
  spec: { selector: { matchLabels: { app: string } }; podMetricsEndpoints: [{ port: string; interval: string }] };
};

/** Errors among 100 requests, by image tag. */
const ERRORS = { good: 0, bad: 30, fix: 0 };

/** It has no series for errors until it has one, and goes on for 20 s after SIGTERM. */
const GAME = `cd /dev/shm; left=-1; seconds=0; trap left=20 TERM; : > metrics.txt; httpd -p 8080
while [ $left != 0 ]; do
  seconds=$(expr $seconds + 1); left=$(expr $left - 1)
  echo "requests_total{code=\\"200\\"} $(expr $seconds \\* \\( 100 - $ERRORS \\))" > next
  [ $ERRORS = 0 ] || echo "requests_total{code=\\"500\\"} $(expr $seconds \\* $ERRORS)" >> next
  mv next metrics.txt; sleep 1
done`;

/** What the Prometheus Operator derives from a PodMonitor, as far as the labels go. */
function scrapeConfig(kubeconfig: string, app: string, interval: string, relabelings: object[] = []) {
  const meta = (name: string) => ({ source_labels: [`__meta_kubernetes_${name}`] });
  return {
    job_name: app,
    scrape_interval: interval,
    metrics_path: '/metrics.txt',
    kubernetes_sd_configs: [{ role: 'pod', kubeconfig_file: kubeconfig }],
    relabel_configs: [
      { ...meta('pod_label_app'), action: 'keep', regex: app },
      { ...meta('pod_container_port_name'), action: 'keep', regex: MONITOR.spec.podMetricsEndpoints[0].port },
      { ...meta('namespace'), target_label: 'namespace' },
      { ...meta('pod_name'), target_label: 'pod' },
      ...relabelings,
    ],
  };
}

describeWith(REAL_NODE_PREREQUISITES, 'a canary that Prometheus judges', () => {
  const cluster = useRealNodes({ components: ['temporal', 'prometheus'] });
  let address: string;

  // The stack's own Prometheus cannot reach pods, so a second one runs in their network.
  beforeAll(async () => {
    const { dir, env, binaries, kubeconfig } = cluster.stack;
    const { network, sockets } = cluster.stack.realCluster();
    for (const [tag, errors] of Object.entries(ERRORS)) {
      const flags = [
        `--env=ERRORS=${errors}`,
        `--env=TAG=${tag}`,
        `--tag=${env.DEVSTACK_REGISTRY}/example/lobby:${tag}`,
      ];
      await cluster.exec('crane', ['mutate', `${env.DEVSTACK_REGISTRY}/${BUSYBOX_IMAGE}`, ...flags]);
    }
    const { selector, podMetricsEndpoints } = MONITOR.spec;
    const scrapeConfigs = [
      scrapeConfig(kubeconfig, selector.matchLabels.app, podMetricsEndpoints[0].interval),
      scrapeConfig(kubeconfig, 'labeled', '3s', [{ action: 'labelmap', regex: '__meta_kubernetes_pod_label_(.+)' }]),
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

  /** Two pods that are updated in place. The hook is the guide's, with this Prometheus's address. */
  async function start(name: string, tag: string, { query = '', args = [] as object[] } = {}) {
    const template = structuredClone(TEMPLATE);
    Object.assign(template.spec.metrics[0]!.provider.prometheus!, { address }, query && { query });
    const ports = [{ name: 'metrics', containerPort: 8080 }];
    const containers = [{ name: 'game', image: `example/lobby:${tag}`, command: ['sh', '-c', GAME], ports }];
    const canary = {
      steps: [{ canaryReplicas: 1 }, { pause: { duration: 40 } }],
      backgroundHook: { templateName: name, onFailure: 'abort', args },
    };
    await cluster.apply({ ...template, metadata: { name } });
    await cluster.apply({
      apiVersion: TEMPLATE.apiVersion,
      kind: 'GameDeployment',
      metadata: { name },
      spec: {
        replicas: 2,
        selector: { matchLabels: { app: name } },
        updateStrategy: { type: 'InplaceUpdate', canary },
        template: { metadata: { labels: { app: name } }, spec: { containers } },
      },
    });
    const target = `gamedeployment/${name}`;
    await cluster.waitFor(target, 'Ready');
    const uids = (await podsOf(cluster, name)).map(({ metadata }) => metadata.uid);
    const lastRun = async (): Promise<HookRun | undefined> => {
      const { items } = await cluster.get('hookruns', '--sort-by=.metadata.creationTimestamp');
      return items.findLast(({ metadata }: HookRun) => metadata.ownerReferences?.[0]?.name === name);
    };
    const observe = async () => ({
      conditions: await cluster.kubectl('get', target, '-o=jsonpath={.status.conditions}'),
      run: (await lastRun())?.status,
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
        await cluster.setImage(target, `example/lobby:${image}`);
        return eventually(`${image} is aborted`, observe, {
          until({ conditions, pods }) {
            expect(pods.filter((pod) => pod.endsWith(image)).length).toBeLessThan(2);
            return conditions.includes('RolloutAborted');
          },
        });
      },
      async passes(image: string) {
        await cluster.setImage(target, `example/lobby:${image}`);
        await runs(image);
        await cluster.waitFor(target, 'Ready');
        const [result] = (await lastRun())?.status?.metricResults ?? [];
        expect(result).toMatchObject({ failed: 0, inconclusive: 0, error: 0 });
        expect(result?.successful).toBeGreaterThan(0);
      },
    };
  }

  test.concurrent('stops a bad version in place, and passes its fix', async () => {
    const lobby = await start(MONITOR.spec.selector.matchLabels.app, 'good');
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
