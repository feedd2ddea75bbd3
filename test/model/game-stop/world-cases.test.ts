/** Scripted runs with worlds. A planted fault shows that each invariant can fail. */
import { expect, it } from 'vitest';
import { POD_ORDINAL_LABEL, REVISION_LABEL } from '../../../core/well-known-keys.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { pods as podType } from '../../../kubernetes/resource-types.ts';
import type { Draw } from './draw.ts';
import { Judge } from './judge.ts';
import { Script } from './script.ts';
import { VolumeEvents } from './volume-events.ts';

const SHARDS = { kind: 'GameStatefulSet', volume: 'templates' } as const;

async function start(features: Partial<Draw>, replicas = 1) {
  const script = new Script({ strategy: 'RollingUpdate', players: 'none', sigterm: 'slow', ...features }, replicas);
  const { world, holdfast } = script;
  const { violations } = new Judge(world, holdfast);
  world.volumes.isBadSave = () => true;
  await script.run(() => holdfast.plan?.reached === true);
  return { script, world, holdfast, violations, events: new VolumeEvents(world, holdfast) };
}

it.each([
  [false, []],
  [true, ['an older revision runs on a world: lobby-0 has r1 on data-lobby-0 after r2']],
])('an automatic abort leaves a world its revision, unless a fault is planted: %s', async (isPlanted, expected) => {
  const { script, holdfast, violations } = await start(SHARDS);
  Object.assign(holdfast, { target: 'r2' });
  await script.run(() => script.revisions.join() === 'r2' && script.world.volumes.processes.size === 1);
  holdfast.abortAutomatically();
  // The judge does not know of this field.
  if (isPlanted) script.edit({ updateStrategy: { oldVersionsReadWorlds: true } });
  await script.run();
  expect([violations, script.revisions]).toEqual([expected, [isPlanted ? 'r1' : 'r2']]);
});

it.each([
  [false, []],
  [true, [expect.stringMatching(/^two servers run on one world/)]],
])('a new server waits for the save of the old one, unless a fault is planted: %s', async (isPlanted, expected) => {
  const { script, world, violations, events } = await start({ volume: 'hostPath' });
  const { metadata } = script.pod;
  events.strike('deletePod');
  world.tick();
  // As a forced deletion by Holdfast would.
  if (isPlanted) world.api.server.delete(podType, metadata, { gracePeriodSeconds: 0 });
  await script.run();
  expect([violations, world.volumes.processes.size]).toEqual([expected, 1]);
});

const ENDS = (['tooSlow', 'failing', 'ignored'] as const).flatMap((sigterm) =>
  (['RollingUpdate', 'InplaceUpdate'] as const).map((strategy) => ({ sigterm, strategy })),
);

it.each(ENDS)('a save that is $sigterm halts a $strategy until a person answers', async (features) => {
  const { script, holdfast, violations } = await start({ ...SHARDS, ...features }, 3);
  script.edit({ updateStrategy: { rollingUpdate: { maxUnavailable: 1 } } });
  holdfast.target = 'r2';
  await script.run();
  expect([violations, script.revisions]).toEqual([[], ['r1', 'r1', 'r2']]);
  // The planted fault: a skip that no person has sent for this halt.
  Object.assign(holdfast.commands, { skippedAtMs: script.world.api.nowMs });
  await script.run();
  expect(violations[0]).toBe('a save was cut short without a halt: lobby-1 is updated after lobby-2');
});

it('an update in place waits until the kubelet has reported how the last game ended', async () => {
  const { script, world, holdfast, violations } = await start(
    { ...SHARDS, strategy: 'InplaceUpdate', sigterm: 'slow' },
    3,
  );
  script.edit({ podManagementPolicy: 'Parallel' });
  // Of the first two, one saves at once, and so frees its part of the budget.
  const saves = [true];
  world.volumes.isBadSave = () => saves.pop() ?? false;
  holdfast.target = 'r2';
  await script.run(() => world.trace.filter((line) => line.includes('exits with')).length === 2);
  expect([violations, script.revisions]).toEqual([[], ['r1', 'r2', 'r2']]);
  await script.run();
  expect(script.revisions).toEqual(['r2', 'r2', 'r2']);
});

it('a skip does not carry over to a second rollout of its template', async () => {
  const { script, world, holdfast, violations } = await start({ ...SHARDS, sigterm: 'ignored' }, 3);
  script.edit({ updateStrategy: { rollingUpdate: { maxUnavailable: 1 } } });
  holdfast.target = 'r2';
  await script.run();
  holdfast.commands.pods['lobby-2'] = { skippedAtMs: world.api.nowMs };
  for (const target of ['r1', 'r2']) {
    holdfast.target = target;
    await script.run();
  }
  expect([violations, script.revisions]).toEqual([[], ['r1', 'r1', 'r2']]);
});

it.each(['claim', 'hostPath'] as const)(
  'a rename waits for a pod that has just been created on a %s',
  async (volume) => {
    const { script, holdfast, violations, events } = await start({ volume }, 0);
    script.edit({ replicas: 1 });
    await holdfast.step();
    events.strike('renameWorkload');
    await holdfast.step();
    expect(script.status).toContain('WaitsForVolume');
    await script.run(() => {
      events.help();
      return false;
    });
    expect([violations, script.revisions]).toEqual([[], ['r1']]);
  },
);

it('a wait asks for a person if the old server was orphaned while it was leaving', async () => {
  const { script, world, holdfast, events } = await start({ volume: 'claim', players: 'all' });
  script.setPlayers(1);
  script.edit({ replicas: 0 });
  await script.run();
  events.strike('relabelPod');
  await script.run();
  script.edit({ replicas: 1 });
  await script.run();
  expect([world.api.allPods.length, holdfast.plan?.trouble?.reason]).toEqual([1, 'WaitsForVolume']);
});

/** Each stops one server at a time. */
const PACES = [
  [SHARDS, { updateStrategy: { rollingUpdate: { maxUnavailable: 1 } } }],
  [SHARDS, { updateStrategy: { rollingUpdate: { maxUnavailable: 1 } }, podManagementPolicy: 'Parallel' }],
  [{ volume: 'shared' }, { updateStrategy: { maxUnavailable: 1 } }],
  [{ volume: 'shared', surge: 1 }, { updateStrategy: { maxUnavailable: 0 } }],
] as const;

it.each(PACES)('a kill during an outage halts a rollout with %j and %j', async (features, spec) => {
  const { script, world, holdfast, violations } = await start({ ...features, sigterm: 'ignored' }, 3);
  script.edit(spec);
  holdfast.target = 'r2';
  await script.run(() => world.api.allPods.some(({ metadata }) => metadata.deletionTimestamp));
  world.faults.add('controllerOutage');
  await script.run();
  world.faults.clear();
  await script.run();
  expect([violations, script.status]).toEqual([[], expect.stringContaining('was not seen to stop')]);
  Object.assign(holdfast.commands, { skippedAtMs: world.api.nowMs });
  await script.run();
  expect(violations[0]).toMatch(/^a save was cut short without a halt/);
});

it('a save that fails during a short outage halts a rollout', async () => {
  const { script, world, holdfast, violations } = await start({ ...SHARDS, sigterm: 'failing' }, 3);
  holdfast.target = 'r2';
  const isTerminating = () => world.api.allPods.some(({ metadata }) => metadata.deletionTimestamp);
  await script.run(isTerminating);
  world.faults.add('controllerOutage');
  await script.run(() => !isTerminating());
  world.faults.clear();
  await script.run();
  expect([violations, script.status]).toEqual([[], expect.stringContaining('was not seen to stop')]);
});

it.each([
  [{ volume: 'claim' }, 1, 2],
  [{ volume: 'readOnly' }, 1, 0],
  [{ volume: 'shared' }, 3, 0],
  [{ ...SHARDS, surge: 1 }, 2, 2],
] as const)('the first create with %j and %i replicas costs %i lists of pods', async (features, replicas, lists) => {
  const { script, holdfast } = await start(features, 0);
  const { requests } = holdfast.connection;
  requests.length = 0;
  script.edit({ replicas });
  await holdfast.step();
  expect(script.pods).toHaveLength(replicas);
  expect(requests.filter(({ verb, plural }) => verb === 'list' && plural === 'pods')).toHaveLength(lists);
});

it.each([
  ['a Deployment', {}],
  ['another GameStatefulSet', { [REVISION_LABEL]: 'old-r1', [POD_ORDINAL_LABEL]: '0' }],
])('an ordinal waits for a pod of %s on its own claim, and none waits for a shared claim', async (_, labels) => {
  const script = new Script({ ...SHARDS, sigterm: 'slow', surge: 1, players: 'none', ports: 'internal' }, 2);
  const { world, holdfast } = script;
  const claims = { data: 'data-lobby-0', maps: 'maps' };
  const volumes = Object.entries(claims).map(([name, claimName]) => ({ name, persistentVolumeClaim: { claimName } }));
  const volumeMounts = Object.keys(claims).map((name) => ({ name, mountPath: `/${name}` }));
  const spec = { volumes, containers: [{ name: 'game', image: 'game:1', volumeMounts }] };
  Object.assign(holdfast.revisions[0]!.template as GameWorkload['spec']['template'], { spec });
  const metadata = { name: 'old-0', namespace: 'default', labels: { app: 'lobby', ...labels } };
  world.api.update({ kind: 'Pod', metadata, spec } as Pod);
  await holdfast.step();
  expect(holdfast.plan).toMatchObject({
    moves: [{ act: 'create', pod: 'lobby-1' }],
    blockers: [{ reason: 'WaitsForVolume', pod: 'old-0', message: expect.stringContaining('data-lobby-0') }],
  });
  world.api.objects.delete('old-0');
  await holdfast.step();
  expect(holdfast.plan?.moves).toContainEqual(expect.objectContaining({ act: 'create', pod: 'lobby-0' }));
});

const BEGUN_UPDATES = [
  ['its grace period', 'grace', 'none', 'r2'],
  ['its new configuration', 'plain', 'restart', 'r5'],
] as const;

it.each(BEGUN_UPDATES.flatMap((each) => (['slow', 'ignored'] as const).map((sigterm) => [...each, sigterm] as const)))(
  'a server that only awaits %s (%s, %s, %s) is not restarted beside the %s save of a deleted one',
  async (_, gate, config, target, sigterm) => {
    const features = { ...SHARDS, strategy: 'InplaceUpdate', gate, config, sigterm } as const;
    const { script, world, holdfast, violations } = await start(features, 2);
    script.edit({ podManagementPolicy: 'Parallel' });
    // A new variable needs a new pod, so one server leaves r6 by a deletion.
    Object.assign(holdfast, { target: 'r6', partition: 1 });
    world.volumes.isBadSave = () => false;
    await script.run(() => script.revisions.join() === 'r1,r6' && holdfast.plan?.reached === true);
    world.volumes.isBadSave = () => true;
    const countStops = () => world.trace.filter((line) => line.includes('lobby-0 gets SIGTERM')).length;
    Object.assign(holdfast, { target, partition: 0 });
    await script.run();
    expect([violations, countStops()], world.trace.join('\n')).toEqual([[], sigterm === 'slow' ? 1 : 0]);
    expect(holdfast.plan?.blockers.filter(({ runsClock }) => runsClock)).toEqual([]);
  },
);
