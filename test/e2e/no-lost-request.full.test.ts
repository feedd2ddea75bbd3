/** Updates in place with default settings, and kube-proxy between the clients and the servers. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, test } from 'vitest';
import { PodWatch } from '../../tools/bench/pod-watch.ts';
import { GAME_PORT, GAME_QUERY } from '../../tools/bench/real-nodes/objects.ts';
import { PodHistory } from '../../tools/bench/real-nodes/pod-history.ts';
import { formatLosses, formatTimelines } from '../../tools/bench/real-nodes/timelines.ts';
import { buildService } from '../../tools/bench/workloads.ts';
import { GAME_PORTS } from '../../tools/devstack/arena/client.ts';
import { gameImage, publishGameServer } from '../../tools/devstack/arena/image.ts';
import { gameWorkload } from '../../tools/devstack/arena/workload.ts';
import { ddnetImage } from '../../tools/devstack/games/images.ts';
import { publishCachedImages } from '../../tools/devstack/images/cached.ts';
import { nodeAddresses } from '../../tools/devstack/real-nodes/addresses.ts';
import { REAL_NODE_PREREQUISITES } from '../../tools/devstack/real-nodes/prerequisites.ts';
import { countLostRequests } from '../../tools/devstack/service-load.ts';
import { REQUESTS_PER_SECOND } from '../../tools/devstack/service-load-process.ts';
import { eventually } from '../support/eventually.ts';
import { describeWith } from '../support/prerequisites.ts';
import { podsOf, useRealNodes } from './fixture.ts';

/** The default budget is then two. */
const REPLICAS = 8;
/** Each roll has a new image, because the kubelet delays a quick return to an earlier one. */
const ROLLS = [2, 3, 4, 5, 6];

const GAMES = [
  {
    // It has no probe, and listens at once.
    name: 'ddnet',
    target: { protocol: 'UDP', port: GAME_PORT, request: GAME_QUERY },
    imageOf: (version: number) => ddnetImage(version).name,
    container: { readinessProbe: undefined },
  },
  {
    name: 'arena',
    target: { protocol: 'TCP', port: GAME_PORTS.players, request: 'version\n' },
    imageOf: gameImage,
    container: {},
  },
] as const;

describeWith(REAL_NODE_PREREQUISITES, 'five rolls in place behind a Service', () => {
  const cluster = useRealNodes({ realNodes: 2 });
  let history: PodHistory;

  beforeAll(async () => {
    const registry = cluster.stack.env.DEVSTACK_REGISTRY;
    await Promise.all([publishCachedImages(registry, [ddnetImage(1)]), publishGameServer(cluster.stack, 1)]);
    for (const { imageOf } of GAMES)
      for (const version of ROLLS) {
        const flags = [`--env=VERSION=${version}`, `--tag=${registry}/${imageOf(version)}`];
        await cluster.exec('crane', ['mutate', `${registry}/${imageOf(1)}`, ...flags]);
      }
    const podWatch = await PodWatch.start(cluster.cluster);
    history = await PodHistory.start(cluster.cluster, podWatch);
    return () => {
      history[Symbol.dispose]();
      podWatch.stop();
    };
  });

  // Together they keep kube-proxy at its limit of one sync a second, which is when its rules are late.
  test.concurrent.for(GAMES)('lose no request over $target.protocol', async (game, { expect }) => {
    const { name, target, imageOf, container } = game;
    const workload = `GameDeployment/${name}`;
    const spec = { replicas: REPLICAS, updateStrategy: { type: 'InplaceUpdate' } };
    await cluster.apply(buildService(name, { port: target.port, protocol: target.protocol }));
    await cluster.apply(gameWorkload(name, { spec, container: { ...container, image: imageOf(1) } }));
    await cluster.waitFor(workload, 'Ready');
    const ip = (await cluster.get('service', name)).spec.clusterIP;

    const { sent, lost, outcome } = await countLostRequests(cluster.stack, { ...target, ip }, async () => {
      const startedAtMs = Date.now();
      for (const version of ROLLS) {
        await cluster.setImage(workload, imageOf(version));
        await cluster.waitFor(workload, 'Ready');
      }
      return { startedAtMs, seconds: (Date.now() - startedAtMs) / 1000 };
    });

    const timelines = Object.entries(formatTimelines(history, outcome.startedAtMs))
      .filter(([pod]) => pod.startsWith(name))
      .map(([pod, states]) => [pod, ...states].join('\n  '));
    const story = [...timelines, `lost ${lost.length} of ${sent}`].join('\n');
    expect(formatLosses(lost, outcome.startedAtMs), story).toEqual([]);
    expect(sent / outcome.seconds).toBeGreaterThan(0.95 * REQUESTS_PER_SECOND);
    const restarted = { status: { containerStatuses: [{ restartCount: ROLLS.length }] } };
    expect(await podsOf(cluster, name)).toMatchObject(Array(REPLICAS).fill(restarted));

    const outage = await countLostRequests(cluster.stack, { ...target, ip }, async () => {
      await cluster.kubectl('scale', workload, '--replicas=0');
      await eventually('the pods are gone', async () => (await podsOf(cluster, name)).length === 0);
    });
    expect(outage.lost, 'the client notices a loss').not.toEqual([]);
  });

  test.for([0, 5])("lose no request with GKE's kube-proxy and a preStop sleep of %i s", async (seconds, { expect }) => {
    for (const number of [1, 2]) {
      const node = nodeAddresses(number).name;
      const path = join(cluster.stack.dir, 'nodes', node, 'kube-proxy.json');
      const config = JSON.parse(readFileSync(path, 'utf8'));
      writeFileSync(path, JSON.stringify({ ...config, iptables: { minSyncPeriod: '10s', syncPeriod: '1m' } }));
      await cluster.stack.process(`real-${number}-kube-proxy`).restart();
      await cluster.kubectl('label', '--overwrite', 'node', node, 'cloud.google.com/gke-nodepool=games');
    }
    const [{ target, imageOf }, name] = [GAMES[1], `slow-${seconds}`];
    const workload = `GameDeployment/${name}`;
    const spec = { replicas: 4, updateStrategy: { type: 'InplaceUpdate', maxUnavailable: 2, maxSurge: 0 } };
    const container = { image: imageOf(1), ...(seconds > 0 && { lifecycle: { preStop: { sleep: { seconds } } } }) };
    await cluster.apply(buildService(name, { port: target.port, protocol: target.protocol }));
    await cluster.apply(gameWorkload(name, { spec, container }));
    await cluster.waitFor(workload, 'Ready');
    const ip = (await cluster.get('service', name)).spec.clusterIP;

    const { lost } = await countLostRequests(cluster.stack, { ...target, ip }, async () => {
      await cluster.setImage(workload, imageOf(2));
      await cluster.waitFor(workload, 'Ready');
    });

    expect(lost).toEqual([]);
    expect(await podsOf(cluster, name)).toMatchObject(
      Array(4).fill({ status: { containerStatuses: [{ restartCount: 1 }] } }),
    );
  });
});
