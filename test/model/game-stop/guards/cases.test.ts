/** The main paths, and the cases that the seeds have found. Each step also checks all promises. */
import { expect, onTestFinished, test } from 'vitest';
import { DEPENDENCY, guardNameOf } from '../../../../core/guards/select.ts';
import { readAttention } from '../../../../core/outcome/attention.ts';
import { playerStateOf } from '../../../../core/pods/player-state.ts';
import { RESTART_REQUESTED_ANNOTATION } from '../../../../crds/api.ts';
import { useTestClock } from '../../../support/test-clock.ts';
import { Random } from '../../random.ts';
import type { Cluster } from './cluster.ts';
import type { GuardDraw } from './draw.ts';
import { versionOf } from './native.ts';
import { startCluster } from './start.ts';

useTestClock('manual');

const PLAIN: GuardDraw = {
  owner: 'Recreate',
  pace: 'surge',
  replicas: 1,
  pullSeconds: 0,
  queryWhen: 'Always',
  editsGuards: false,
  hasRouter: false,
  night: 'none',
  preDelete: 'timed',
  sidecar: 'none',
  players: 'all',
  maxWait: false,
  probe: 'none',
  injected: 'none',
  maxDrainSeconds: undefined,
  removal: 'drain',
  faults: [],
};

async function run(cluster: Cluster, seconds: number): Promise<void> {
  for (let step = 0; step < seconds; step += 1) {
    for (const pod of cluster.pods) cluster.world.serverOf(pod).isUnlucky = true;
    await cluster.step();
  }
}

function setPlayers({ world, pods }: Cluster, length: number): void {
  for (const pod of pods) world.serverOf(pod).players = Array.from({ length }, () => ({ isCounted: false }));
}

function create(features: Partial<GuardDraw>): Cluster {
  const cluster = startCluster({ ...PLAIN, ...features }, new Random(1));
  onTestFinished(() => expect(cluster.promises.violations, cluster.world.trace.join('\n')).toEqual([]));
  cluster.setGuard('first', {});
  return cluster;
}

/** A guarded workload whose servers each have a player. */
async function start(features: Partial<GuardDraw> = {}): Promise<Cluster> {
  const cluster = create(features);
  await run(cluster, 20);
  setPlayers(cluster, 1);
  await run(cluster, 12);
  return cluster;
}

const listVersions = ({ pods }: Cluster): number[] => pods.map(versionOf);
const attentionOf = ({ guard }: Cluster) => readAttention(guard?.status?.conditions);

test('an update ends soon after the last player, although its controller backs off for minutes', async () => {
  const cluster = await start();
  cluster.apply({ version: 1 });
  await run(cluster, 140);
  expect(listVersions(cluster)).toEqual([0]);
  setPlayers(cluster, 0);
  await run(cluster, 15);
  expect(listVersions(cluster)).toEqual([1]);
});

test('a total outage holds an update and a drain, until a person lets the pod go', async () => {
  const cluster = await start();
  cluster.setFault('totalOutage', true);
  cluster.apply({ version: 1 });
  cluster.drain();
  await run(cluster, 30);
  expect(listVersions(cluster)).toEqual([0]);
  cluster.world.annotate(cluster.pods[0]!, 'skipHook');
  await run(cluster, 3);
  expect(listVersions(cluster)).toEqual([1]);
});

test('the cap on drains does not apply to an update on a cordoned node', async () => {
  const cluster = await start({ maxDrainSeconds: 20 });
  cluster.cordon(true);
  cluster.apply({ version: 1 });
  await run(cluster, 70);
  expect(listVersions(cluster)).toEqual([0]);
});

test.each([
  ['timed', 0],
  ['none', 1],
] as const)('without a controller, an empty server with the hook %s runs version %i', async (preDelete, version) => {
  const cluster = await start({ preDelete });
  setPlayers(cluster, 0);
  cluster.setFault('controllerOutage', true);
  cluster.apply({ version: 1 });
  await run(cluster, 10);
  expect(listVersions(cluster)).toEqual([version]);
});

test('a rollback ends the wait on a cordoned node', async () => {
  const cluster = await start();
  cluster.cordon(true);
  cluster.apply({ version: 1 });
  await run(cluster, 10);
  expect(cluster.guard?.status?.waiting).toBe('Update');
  cluster.apply({ version: 0 });
  await run(cluster, 10);
  expect(cluster.guard?.status?.waiting).toBeUndefined();
});

test.each(['surge', 'unavailable', 'both'] as const)(
  'a rolling update of a world with the pace %s outlasts an outage and a rollback, and restarts once',
  async (pace) => {
    const cluster = await start({ owner: 'SharedVolume', pace });
    expect(attentionOf(cluster)).toBeUndefined();
    for (const [version, isDown] of [
      [1, true],
      [1, false],
      [0, false],
      [2, false],
      [3, false],
    ] as const) {
      cluster.setFault('totalOutage', isDown);
      cluster.apply({ version });
      await run(cluster, 70);
      expect(cluster.pods.map(({ metadata }) => metadata.name)).toEqual(['world-v0xxx-00000']);
    }
    setPlayers(cluster, 0);
    await run(cluster, 17);
    expect(cluster.pods.map(({ metadata }) => metadata.name)).toEqual(['world-v3xxx-00001']);
  },
);

test('a world whose pod goes during an outage starts again', async () => {
  const cluster = await start({ owner: 'SharedVolume' });
  cluster.apply({ version: 1 });
  await run(cluster, 10);
  cluster.setFault('totalOutage', true);
  cluster.world.annotate(cluster.pods[0]!, 'skipHook');
  await run(cluster, 20);
  expect(listVersions(cluster)).toEqual([1]);
});

test('a forged deletion of an annotated pod does not wake its game', async () => {
  const cluster = await start({ queryWhen: 'StopPending' });
  const pod = cluster.pods[0]!;
  cluster.world.annotate(pod, 'force');
  await cluster.forgeReview(pod, 'owner');
  expect(cluster.world.serverOf(pod).lastCheck).toBeUndefined();
});

test('with StopPending, a server stays silent while its failed hook is repeated', async () => {
  const cluster = await start({ queryWhen: 'StopPending' });
  cluster.setFault('silence', true);
  cluster.setFault('hookFailure', true);
  cluster.apply({ version: 1 });
  await run(cluster, 50);
  for (let step = 0; step < 60; step += 1) {
    await run(cluster, 1);
    expect(playerStateOf(cluster.pods[0]!)).toBe('silent');
  }
});

test('the status names the silent server that holds the update', async () => {
  const cluster = await start({ owner: 'Parallel', replicas: 3, preDelete: 'none' });
  cluster.setFault('silence', true);
  cluster.apply({ version: 1 });
  await run(cluster, 50);
  expect(attentionOf(cluster)?.message).toContain('--pod world-2 ');
});

test('the status asks for a person if a first version is ready and never answers', async () => {
  const cluster = create({ preDelete: 'none', pullSeconds: 6 });
  cluster.setFault('versionMute', true);
  await run(cluster, 14);
  cluster.setFault('versionMute', false);
  cluster.apply({ version: 1 });
  await run(cluster, 90);
  expect(cluster.world.trace.join('\n')).toContain('a person lets world-v0xxx-00000 go');
  expect(listVersions(cluster)).toEqual([1]);
});

test('a run goes that a review has created while its guard was deleted', async () => {
  const cluster = await start();
  cluster.drain();
  await run(cluster, 8);
  const [late] = cluster.runsOf(cluster.pods[0]!);
  cluster.cordon(true);
  cluster.setGuard('first', undefined);
  await run(cluster, 2);
  cluster.world.api.update(late!);
  await run(cluster, 2);
  expect(cluster.runsOf(cluster.pods[0]!)).toEqual([]);
});

test.each([
  [2, [0], undefined],
  [10, [0, 1], 'WorldRunsTwice'],
])('a guard that comes %i seconds after a replacement leaves the versions %j', async (seconds, versions, reason) => {
  const cluster = await start({ owner: 'SharedVolume', probe: 'deep', pullSeconds: 6 });
  cluster.setGuard('first', undefined);
  await run(cluster, 3);
  cluster.setFault('versionMute', true);
  cluster.apply({ version: 1 });
  await run(cluster, seconds);
  cluster.setGuard('first', {});
  await run(cluster, 10);
  expect([listVersions(cluster), attentionOf(cluster)?.reason]).toEqual([versions, reason]);
});

const protectionOf = ({ guard }: Cluster) => guard?.status?.conditions?.find(({ type }) => type === 'Protected');

test('a later version that refuses the query is kept, and the status names the command at once', async () => {
  const cluster = await start({ preDelete: 'none' });
  setPlayers(cluster, 0);
  cluster.setFault('versionRefusal', true);
  cluster.apply({ version: 1 });
  await run(cluster, 150);
  expect([listVersions(cluster), protectionOf(cluster)?.status]).toEqual([[1], 'True']);
  const { name } = cluster.pods[0]!.metadata;
  setPlayers(cluster, 1);
  cluster.apply({ version: 2 });
  await run(cluster, 5);
  expect(cluster.world.trace.join('\n')).toContain(`a person lets ${name} go`);
});

test('a later version that fails its probe is not Protected, needs no attention, and gives way to its fix', async () => {
  const cluster = await start({ probe: 'deep' });
  setPlayers(cluster, 0);
  cluster.setFault('versionMute', true);
  cluster.apply({ version: 1 });
  await run(cluster, 30);
  expect([listVersions(cluster), protectionOf(cluster)?.status]).toEqual([[1], 'True']);
  await run(cluster, 60);
  expect([protectionOf(cluster)?.reason, attentionOf(cluster)]).toEqual(['ServerNotReady', undefined]);
  cluster.apply({ version: 2 });
  await run(cluster, 40);
  expect(cluster.world.trace.join('\n')).not.toContain('a person lets');
  expect(listVersions(cluster)).toEqual([2]);
});

test.each([
  ['an update', 'force', 2],
  ['a drain', 'force', 2],
  ['an update', 'skipHook', 1],
] as const)('%s that a person lets go on by %s has saved %i times', async (cause, how, saves) => {
  const cluster = await start();
  const { uid } = cluster.pods[0]!.metadata;
  if (cause === 'a drain') cluster.drain();
  else cluster.apply({ version: 2 });
  await run(cluster, 30);
  cluster.world.annotate(cluster.pods[0]!, how);
  await run(cluster, 15);
  expect(cluster.pods.map(({ metadata }) => metadata.uid)).not.toContain(uid);
  expect(cluster.world.trace.filter((line) => line.endsWith('save is Successful'))).toHaveLength(saves);
});

test('a forced update goes on although the last attempt of its hook fails', async () => {
  const cluster = await start();
  cluster.setFault('hookFailure', true);
  cluster.apply({ version: 2 });
  await run(cluster, 20);
  expect(attentionOf(cluster)).toBeDefined();
  cluster.world.annotate(cluster.pods[0]!, 'force');
  await run(cluster, 15);
  expect(listVersions(cluster)).toEqual([2]);
  expect(cluster.world.trace.filter((line) => line.endsWith('save is Failed'))).toHaveLength(2);
});

test('a guard is not Protected while the removal of its server is allowed', async () => {
  const cluster = await start();
  cluster.world.annotate(cluster.pods[0]!, 'force');
  await run(cluster, 35);
  expect(protectionOf(cluster)).toMatchObject({ status: 'False', reason: 'RemovalAllowed' });
});

test.each(['timed', 'none'] as const)(
  'an empty server that only the admission server cannot reach gets few runs, with the hook %s',
  async (preDelete) => {
    const cluster = await start({ preDelete });
    setPlayers(cluster, 0);
    cluster.holdfast.reachesGames = false;
    cluster.apply({ version: 1 });
    const runs = new Set<string | undefined>();
    // The promises count this server as empty, and allow it 15 seconds.
    for (let step = 0; step < 14; step += 1) {
      await run(cluster, 1);
      for (const { metadata } of cluster.runsOf(cluster.pods[0]!)) runs.add(metadata.uid);
    }
    expect(runs.size).toBe(preDelete === 'none' ? 1 : 2);
  },
);

test('a version that fails its probe waits for a missing HookTemplate, and then gets its hook', async () => {
  const cluster = await start({ probe: 'deep' });
  setPlayers(cluster, 0);
  cluster.setFault('versionMute', true);
  cluster.apply({ version: 1 });
  await run(cluster, 60);
  expect(listVersions(cluster)).toEqual([1]);
  cluster.setFault('hookMissing', true);
  cluster.apply({ version: 2 });
  await run(cluster, 60);
  expect([listVersions(cluster), attentionOf(cluster)?.reason]).toEqual([[1], 'HookTemplateMissing']);
  cluster.setFault('hookMissing', false);
  await run(cluster, 60);
  expect(listVersions(cluster)).toEqual([2]);
});

test('a drain leaves a Pending pod with a player, also while the admission server is down', async () => {
  const cluster = create({ sidecar: 'last' });
  cluster.setFault('sidecarPull', true);
  await run(cluster, 20);
  setPlayers(cluster, 1);
  await run(cluster, 12);
  const listUids = () => cluster.pods.map(({ metadata }) => metadata.uid);
  const [uid] = listUids();
  cluster.drain();
  await run(cluster, 10);
  expect(listUids()).toContain(uid);
  cluster.setFault('admissionOutage', true);
  await run(cluster, 10);
  expect(listUids()).toContain(uid);
});

const listUids = ({ pods }: Cluster) => pods.map(({ metadata }) => metadata.uid);

test.each(['none', 'timed'] as const)(
  'drains that are each shorter than the deadline count as one wait, with the hook %s',
  async (preDelete) => {
    const cluster = await start({ maxWait: true, preDelete });
    const [uid] = listUids(cluster);
    cluster.repeatDrains(true);
    await run(cluster, 34);
    expect([listUids(cluster), cluster.runsOf(cluster.pods[0]!)]).toEqual([[uid], []]);
    await run(cluster, 25);
    expect(listUids(cluster)).not.toContain(uid);
  },
);

test.each(['an old drain', 'an update that was rolled back'])('%s does not count against a drain', async (before) => {
  const cluster = await start({ maxWait: true, preDelete: 'none' });
  const uids = listUids(cluster);
  if (before === 'an old drain') cluster.drain();
  else cluster.apply({ version: 1 });
  await run(cluster, 20);
  cluster.cordon(false);
  cluster.apply({ version: 0 });
  await run(cluster, before === 'an old drain' ? 600 : 10);
  cluster.drain();
  await run(cluster, 29);
  expect(listUids(cluster)).toEqual(uids);
});

test('a recent drain does not count against an update', async () => {
  const cluster = await start({ maxWait: true, preDelete: 'none' });
  cluster.drain();
  await run(cluster, 20);
  cluster.cordon(false);
  await run(cluster, 10);
  cluster.apply({ version: 1 });
  await run(cluster, 29);
  expect(listVersions(cluster)).toEqual([0]);
});

test.each([
  ['hookFailure', 0, 'HookFailed', 2],
  ['hookFailure', 1, 'HookFailed', 2],
  ['hookMissing', 0, 'HookTemplateMissing', 0],
  ['hookMissing', 1, 'HookTemplateMissing', 0],
] as const)('with %s and %i players, an update ends at the deadline', async (fault, players, reason, attempts) => {
  const cluster = await start({ maxWait: true });
  setPlayers(cluster, players);
  cluster.setFault(fault, true);
  cluster.apply({ version: 1 });
  await run(cluster, 29);
  expect([listVersions(cluster), attentionOf(cluster)?.reason]).toEqual([[0], reason]);
  await run(cluster, 12);
  expect(listVersions(cluster)).toEqual([1]);
  expect(cluster.world.trace.filter((line) => line.endsWith('save is Failed'))).toHaveLength(attempts);
  expect(cluster.world.trace.join()).toContain('is stopped although its hook has not passed');
});

test('a hook whose template returns runs before the deadline', async () => {
  const cluster = await start({ maxWait: true });
  setPlayers(cluster, 0);
  cluster.setFault('hookMissing', true);
  cluster.drain();
  await run(cluster, 12);
  cluster.setFault('hookMissing', false);
  await run(cluster, 12);
  expect(cluster.world.trace.join()).toContain('save is Successful');
});

test('without a deadline, HookFailed stays, also between two runs', async () => {
  const cluster = await start();
  cluster.setFault('hookFailure', true);
  cluster.apply({ version: 1 });
  await run(cluster, 5);
  // As a review does, before it creates the next.
  cluster.world.api.objects.delete(cluster.runsOf(cluster.pods[0]!)[0]!.metadata.name);
  for (let step = 0; step < 150; step += 1) {
    await run(cluster, 1);
    expect([listVersions(cluster), attentionOf(cluster)?.reason]).toEqual([[0], 'HookFailed']);
  }
});

test.each(['timed', 'none'] as const)('a countdown with the hook %s outlasts a change of leader', async (preDelete) => {
  const cluster = await start({ maxWait: true, preDelete });
  cluster.apply({ version: 1 });
  await run(cluster, 14);
  cluster.holdfast.stop();
  await run(cluster, 15);
  expect([listVersions(cluster), cluster.promises.announcements]).toEqual([[0], [expect.closeTo(25, -0.5), 20, 10]]);
  expect(cluster.world.api.list('HookRun')).toHaveLength(4);
  await run(cluster, 12);
  expect(listVersions(cluster)).toEqual([1]);
});

test('a countdown ends with an uncordon, and goes on with the next drain', async () => {
  const cluster = await start({ maxWait: true });
  cluster.drain();
  await run(cluster, 10);
  cluster.cordon(false);
  await run(cluster, 15);
  expect(cluster.promises.announcements).toHaveLength(1);
  cluster.drain();
  await run(cluster, 20);
  expect(cluster.promises.announcements).toEqual([expect.closeTo(25, -0.5), expect.closeTo(4, -0.5)]);
});

test('an empty server gets no countdown', async () => {
  const cluster = await start({ maxWait: true });
  setPlayers(cluster, 0);
  await run(cluster, 12);
  cluster.apply({ version: 1 });
  await run(cluster, 15);
  expect([listVersions(cluster), cluster.promises.announcements]).toEqual([[1], []]);
});

test("a router's update has the countdown and the deadline of the server, which keeps running", async () => {
  const cluster = await start({ hasRouter: true, maxWait: true });
  const [server] = cluster.pods;
  cluster.router!.apply();
  await run(cluster, 25);
  expect([cluster.router!.isOutdated, cluster.promises.announcements]).toEqual([
    true,
    [expect.closeTo(25, -0.5), 20, 10],
  ]);
  await run(cluster, 15);
  expect([cluster.router!.isOutdated, cluster.pods[0]?.metadata.uid]).toEqual([false, server?.metadata.uid]);
});

test.each(['update', 'restart'])("a router's %s goes on waiting when it loses a guard of its own", async (stop) => {
  const cluster = await start({ hasRouter: true });
  const { api } = cluster.world;
  const router = cluster.router!;
  const { uid } = router.pod.metadata;
  const spec = { selector: { matchLabels: { app: 'router' } }, preDeleteHook: { templateName: 'timed' } };
  api.update({ kind: 'PlayerGuard', metadata: { name: 'own', namespace: 'default' }, spec });
  await run(cluster, 5);
  expect(guardNameOf(router.pod)).toBe('own');
  router.apply();
  if (stop === 'restart')
    api.update(router.pod, { metadata: { annotations: { [RESTART_REQUESTED_ANNOTATION]: uid } } });
  await run(cluster, 5);
  const labels = new Set<string | undefined>();
  api.server.listeners.push(() => labels.add(router.pod && guardNameOf(router.pod)));
  api.objects.delete('own');
  await run(cluster, 5);
  expect([router.pod.metadata.uid, ...labels]).toEqual([uid, 'own', DEPENDENCY]);
});

test('the deletion of a tainted pod that loses its guard spares a successor with the same name', async () => {
  const cluster = await start({ owner: 'OrderedReady', removal: 'taint' });
  const { holdfast, world } = cluster;
  cluster.removeAll();
  await run(cluster, 10);
  const check = holdfast.onRequest;
  // The pod is replaced before the request arrives, as if the leader's cache had lagged.
  holdfast.onRequest = (request) => {
    if (request.verb === 'delete' && request.plural === 'pods') {
      const { metadata, spec } = cluster.pods[0]!;
      world.api.objects.delete(metadata.name);
      const labels = { app: 'lobby', 'controller-revision-hash': '0' };
      const successor = { ...metadata, uid: 'successor', labels, annotations: {} };
      world.api.update({ kind: 'Pod', metadata: successor, spec, status: { phase: 'Pending' } });
    }
    check(request);
  };
  cluster.setGuard('first', undefined);
  await run(cluster, 10);
  expect(cluster.pods.map(({ metadata }) => metadata.uid)).toEqual(['successor']);
});

test('a guard with only a hook runs it for a game whose sidecar cannot start', async () => {
  const cluster = create({ players: 'none', sidecar: 'first' });
  cluster.setFault('sidecarPull', true);
  cluster.setFault('hookFailure', true);
  await run(cluster, 20);
  cluster.apply({ version: 1 });
  await run(cluster, 60);
  expect([listVersions(cluster), attentionOf(cluster)?.reason]).toEqual([[0], 'HookFailed']);
});

const SHARDS = { owner: 'Parallel', replicas: 3, volume: 'templates', preDelete: 'none' } as const;

/** Returns once the first of three worlds has had its SIGTERM. */
async function beginUpdate(features: Partial<GuardDraw>): Promise<Cluster> {
  const cluster = create({ ...SHARDS, ...features });
  cluster.world.volumes.isBadSave = () => true;
  await run(cluster, 20);
  cluster.apply({ version: 1 });
  for (let second = 0; second < 60 && cluster.pods.length === 3; second += 1) await run(cluster, 1);
  return cluster;
}

test('each world gets the time for a save that takes longer than the default period', async () => {
  const cluster = await beginUpdate({ sigterm: 'slow' });
  await run(cluster, 180);
  expect(listVersions(cluster)).toEqual([1, 1, 1]);
});

test.each(['tooSlow', 'failing', 'ignored'] as const)('a save that is %s halts the update', async (sigterm) => {
  const cluster = await beginUpdate({ sigterm });
  await run(cluster, 60);
  expect(listVersions(cluster)).toEqual([0, 0, 1]);
  // The planted fault: the halt is lost.
  cluster.holdfast.stop();
  cluster.world.api.update(cluster.guard!, { status: { lostSave: null } });
  await run(cluster, 60);
  expect(cluster.promises.violations.splice(0)).toEqual([
    'a save was cut short without a halt: world-1 is updated after world-2',
  ]);
});

test.each(['before', 'after'])('a kill halts the update if the leader is down from just %s SIGTERM', async (when) => {
  const cluster = create({ ...SHARDS, sigterm: 'ignored' });
  await run(cluster, 20);
  cluster.setFault('controllerOutage', when === 'before');
  cluster.apply({ version: 1 });
  await run(cluster, 5);
  cluster.setFault('controllerOutage', true);
  await run(cluster, 90);
  expect(listVersions(cluster).filter(Boolean).length).toBeLessThan(2);
});
