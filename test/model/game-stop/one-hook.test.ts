/** A hook's step takes time. Nothing else starts a hook on that server meanwhile, and nothing stops it. */
import { expect, it } from 'vitest';
import { getReadinessGateState, revisionOf } from '../../../core/pods/predicates.ts';
import type { Draw } from './draw.ts';
import { type Script, start } from './script.ts';

const listSteps = ({ world }: Script): string[] =>
  world.trace.flatMap(
    (line) =>
      line
        .match(/ (pre\w+)-.*: save (begins|is Successful)/)
        ?.slice(1)
        .join(' ') ?? [],
  );

/** Repeats the eviction of the first pod until it is gone. */
async function drain(script: Script): Promise<void> {
  const { uid } = script.pod.metadata;
  for (let step = 0; step < 100 && script.pod?.metadata.uid === uid; step += 1) {
    if ((await script.holdfast.evict(script.pod)).allowed) return;
    script.world.tick();
    await script.holdfast.step();
  }
}

async function beginUpdate(features: Partial<Draw>): Promise<Script> {
  const script = await start({ steps: 'blocking', sidecar: 'none', ...features }, 1);
  script.world.blocksInSave = () => true;
  script.holdfast.target = 'r2';
  await script.run(() => listSteps(script).length > 0);
  return script;
}

it('a drain during an update runs one hook', async () => {
  const script = await beginUpdate({ preDelete: 'kick', strategy: 'RollingUpdate' });
  await drain(script);
  expect(listSteps(script)).toEqual(['predelete begins', 'predelete is Successful']);
});

it("a drain's own hook follows the update's", async () => {
  const script = await beginUpdate({ preUpdate: 'kick', preDelete: 'kick' });
  await drain(script);
  const steps = ['preinplace', 'predelete'].flatMap((hook) => [`${hook} begins`, `${hook} is Successful`]);
  expect(listSteps(script)).toEqual(steps);
});

it('an update during a drain starts no hook, and says what it waits for', async () => {
  const script = await start({ steps: 'blocking', sidecar: 'none', preDelete: 'kick' }, 1);
  script.world.blocksInSave = () => true;
  await script.holdfast.evict(script.pod);
  script.holdfast.target = 'r2';
  await script.run(() => listSteps(script).length > 0);
  expect(script.status).toMatch(/waits for HookRun \S+ of an eviction or a deletion/);
  await drain(script);
  expect(listSteps(script)).toEqual(['predelete begins', 'predelete is Successful']);
});

it('an update ends the polling hook of a drain that was given up', async () => {
  const script = await start({ sidecar: 'none', preDelete: 'poll' as never, causes: 'notUpdate' }, 1);
  script.setPlayers(1);
  await script.holdfast.evict(script.pod);
  script.holdfast.target = 'r2';
  script.edit({ preInplaceUpdateStrategy: { hook: { templateName: 'kick' } } });
  for (let round = 0; round < 3; round += 1) await script.run();
  expect([script.revisions, script.cutOff]).toEqual([['r2'], 0]);
  expect(script.world.trace).toContainEqual(expect.stringMatching(/end-hook .* its drain was given up: done/));
});

it('a save that blocks the probe and the query does not make the game count as hung', async () => {
  const script = await beginUpdate({ preDelete: 'timed', probe: 'deep', preUpdate: 'kick' });
  await script.run(() => script.revisions.includes('r2'));
  expect([listSteps(script), script.holdfast.acts.warnings]).toEqual([
    ['preinplace begins', 'preinplace is Successful'],
    [],
  ]);
});

it('an eviction from a node that is not Ready tries the hook', async () => {
  const script = await start({ preDelete: 'timed' }, 1);
  script.world.faults.add('kubeletOutage');
  await script.run();
  await drain(script);
  expect(script.saves).toBe(1);
});

it('a game that has had players is not taken for down when its proxy is', async () => {
  const script = await start({ preDelete: 'timed', ports: 'relay', strategy: 'RollingUpdate', players: 'all' }, 1);
  await script.occupyAll();
  script.setPlayers(0);
  await script.run();
  for (const fault of ['sidecarCrash', 'hookFailure'] as const) script.world.faults.add(fault);
  script.holdfast.target = 'r2';
  await script.run();
  expect([script.revisions, script.status]).toEqual([['r1'], expect.stringContaining('GateFailed')]);
});

it.each([
  ['RollingUpdate', 'all', 'r1', 'name only the game in spec.players.containers'],
  ['RollingUpdate', 'named', 'r2', undefined],
  ['InplaceUpdate', 'all', 'r2', undefined],
] as const)(
  'a game that has had players crashes beside its sidecar (%s, %s)',
  async (strategy, players, revision, advice) => {
    const script = await start({ strategy, players }, 1);
    await script.occupyAll();
    script.world.isBadVersion = (pod) => revisionOf(pod) === 'r1';
    script.world.faults.add('gameCrash');
    await script.run();
    script.world.faults.clear();
    script.holdfast.target = 'r2';
    await script.run();
    const trouble = advice && { reason: 'ServerSilent', message: expect.stringContaining(advice) };
    expect([script.revisions, script.holdfast.plan?.trouble]).toEqual([[revision], trouble]);
  },
);

it.each<[string, Partial<Draw>, string, string]>([
  ['as it is', { gate: 'grace', preUpdate: 'timed' }, 'r2', 'r1'],
  ['with the restart that it owes', { config: 'restart' }, 'r5', 'r5'],
])('without Temporal, a pod that has left its Services returns %s', async (_, features, target, revision) => {
  const script = await start(features, 1);
  script.holdfast.target = target;
  await script.run(() => getReadinessGateState(script.pod) === 'closed');
  script.world.faults.add('temporalOutage');
  const isRestarted = () => script.pod.status!.containerStatuses!.some(({ restartCount }) => restartCount > 0);
  await script.run();
  expect([script.revisions, isRestarted()]).toEqual([[revision], revision === target]);
  if (revision !== target) expect(getReadinessGateState(script.pod)).toBe('open');
  script.world.faults.clear();
  await script.run();
  expect([script.revisions, script.saves]).toEqual([[target], features.preUpdate ? 2 : 0]);
});
