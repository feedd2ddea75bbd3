/** Updates that would cut off a save or a player with Kubernetes' defaults. test/model/game-stop has the variants. */
import { expect, test } from 'vitest';
import { findCondition } from '../../core/util/conditions.ts';
import { API_VERSION } from '../../crds/api.ts';
import { Player } from '../../tools/devstack/arena/client.ts';
import { publishGameServer } from '../../tools/devstack/arena/image.ts';
import { gameWorkload } from '../../tools/devstack/arena/workload.ts';
import { BUSYBOX_IMAGE } from '../../tools/devstack/real-nodes/node-config.ts';
import { REAL_NODE_PREREQUISITES } from '../../tools/devstack/real-nodes/prerequisites.ts';
import { describeWith } from '../support/prerequisites.ts';
import { podsOf, useRealNodes } from './fixture.ts';
import { gameContainerOf, rollOut } from './updates.ts';

const CLAIM = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };

function buildWorlds(name: string, version: number, saveSeconds: number, podSpec = {}) {
  const script = `trap 'echo "$VERSION saving" >> /data/log; sleep ${saveSeconds}; echo "$VERSION saved" >> /data/log; exit 0' TERM
echo "$VERSION loaded" >> /data/log; sleep 99999 & wait`;
  const game = {
    name: 'game',
    image: BUSYBOX_IMAGE,
    env: [{ name: 'VERSION', value: String(version) }],
    volumeMounts: [{ name: 'data', mountPath: '/data' }],
    // The volume belongs to root.
    securityContext: { runAsUser: 0 },
    command: ['sh', '-c', script],
  };
  const labels = { app: name };
  return {
    apiVersion: API_VERSION,
    kind: 'GameStatefulSet',
    metadata: { name },
    spec: {
      replicas: 2,
      serviceName: name,
      volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: CLAIM }],
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: { containers: [game], ...podSpec } },
    },
  };
}

describeWith(REAL_NODE_PREREQUISITES, 'an update with the default settings', () => {
  const cluster = useRealNodes();

  const readLog = async (pod: string) =>
    (await cluster.kubectl('exec', pod, '--', 'cat', '/data/log')).trim().split('\n').join(', ');
  const readStall = async (name: string) =>
    findCondition((await cluster.get('gamestatefulset', name)).status?.conditions, 'Stalled', 'True');

  async function deploy(workload: ReturnType<typeof buildWorlds>): Promise<void> {
    for (const { metadata } of await rollOut(cluster, workload))
      await expect.poll(() => readLog(metadata.name)).toBe('1 loaded');
  }

  /** Returns once the first world has been killed, and its rollout has halted. */
  async function killFirstWorld(name: string): Promise<void> {
    const podSpec = { terminationGracePeriodSeconds: 8 };
    await deploy(buildWorlds(name, 1, 15, podSpec));
    await cluster.apply(buildWorlds(name, 2, 15, podSpec));
    await expect
      .poll(() => readStall(name))
      .toMatchObject({ reason: 'KilledAfterGracePeriod', message: expect.stringContaining(`${name}-1`) });
    await expect.poll(() => readLog(`${name}-1`)).toBe('1 loaded, 1 saving, 2 loaded');
    await expect.poll(async () => (await cluster.get('gamestatefulset', name)).status.updatedReadyReplicas).toBe(1);
    expect(await readLog(`${name}-0`)).toBe('1 loaded');
  }

  test('lets worlds save for 40 s', async () => {
    await deploy(buildWorlds('large', 1, 40));
    await cluster.apply(buildWorlds('large', 2, 40));
    for (const pod of ['large-1', 'large-0'])
      await expect.poll(() => readLog(pod)).toBe('1 loaded, 1 saving, 1 saved, 2 loaded');
    await cluster.waitFor('gamestatefulset/large', 'Ready');
  });

  test('halts after a killed save, and gives the next world the period of a new template', async () => {
    await killFirstWorld('raised');
    await cluster.apply(buildWorlds('raised', 2, 15, { terminationGracePeriodSeconds: 60 }));
    await expect.poll(() => readLog('raised-0')).toBe('1 loaded, 1 saving, 1 saved, 2 loaded');
    await cluster.waitFor('gamestatefulset/raised', 'Ready');
  });

  test('runs the hook before a hot patch that restarts the game', async () => {
    for (const version of [1, 2]) await publishGameServer(cluster.stack, version);
    const web = { url: 'http://{{ args.PodIP }}:8080/status', jsonPath: '{$.players}' };
    const metric = { name: 'players', interval: '2s', successfulLimit: 1, successCondition: 'asInt(result) == 0' };
    const metrics = [{ ...metric, provider: { web } }];
    await cluster.apply({
      apiVersion: API_VERSION,
      kind: 'HookTemplate',
      metadata: { name: 'empty' },
      spec: { metrics },
    });
    const hook = { templateName: 'empty' };
    const spec = { replicas: 1, updateStrategy: { type: 'HotPatchUpdate' }, preDeleteUpdateStrategy: { hook } };
    const [pod] = await rollOut(cluster, gameWorkload('hall', { version: 1, spec }));
    const player = await Player.connect(cluster.stack, pod!.status!.podIP!);
    await player.send('hit sword');

    await cluster.apply(gameWorkload('hall', { version: 2, spec }));
    const countMeasurements = async () => (await cluster.get('hookruns')).items[0]?.status?.metricResults?.[0]?.count;
    await expect.poll(async () => (await countMeasurements()) ?? 0).toBeGreaterThan(2);
    expect(await player.send('hit sword')).toBe('damage 10, score 20');
    player.close();
    await expect.poll(async () => gameContainerOf((await podsOf(cluster, 'hall'))[0]!)).not.toBe(gameContainerOf(pod!));
  });

  test('keeps the halt through a restart of the controller, until a skip', async () => {
    await killFirstWorld('skipped');
    await cluster.controller.restart('SIGKILL');
    // Only the new controller can have written this generation.
    await cluster.kubectl('patch', 'gamestatefulset/skipped', '--type=merge', '-p={"spec":{"revisionHistoryLimit":7}}');
    const { generation } = (await cluster.get('gamestatefulset/skipped')).metadata;
    await expect.poll(() => readStall('skipped')).toMatchObject({ observedGeneration: generation });
    expect(await readLog('skipped-0')).toBe('1 loaded');
    await cluster.holdfast('skip', 'gamestatefulset/skipped', '--yes');
    await expect.poll(() => readLog('skipped-0')).toBe('1 loaded, 1 saving, 2 loaded');
    await cluster.waitFor('gamestatefulset/skipped', 'Ready');
  });
});
