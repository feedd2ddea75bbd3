/** The invariants allow a slow way too. These cases say when the fast one is taken. */
import { expect, it } from 'vitest';
import { isClaimed } from '../../../core/claims/claim.ts';
import { awaitsRestartWithOpenGate } from '../../../core/pods/in-place/readiness.ts';
import { getReadinessGateState, isReady, revisionOf } from '../../../core/pods/predicates.ts';
import type { Draw } from './draw.ts';
import { Script } from './script.ts';

async function start(features: Partial<Draw>, target: string) {
  const script = new Script(features);
  await script.run();
  script.world.trace.length = 0;
  script.holdfast.target = target;
  const listMoves = () =>
    script.world.trace.flatMap((line) => /^\d+ (\S+) lobby-.*, because .*: done$/.exec(line)?.[1] ?? []);
  return { script, listMoves };
}

it.each<[Partial<Draw>, string, string[]]>([
  [{ readers: 'none' }, 'r2', ['patch-images']],
  [{ readers: 'service' }, 'r2', ['close-gate', 'patch-images', 'open-gate']],
  [{ readers: 'budget' }, 'r2', ['close-gate', 'open-gate']],
  [{ readers: 'none', config: 'restart' }, 'r5', ['close-gate', 'patch-images', 'open-gate']],
  [{ readers: 'service', config: 'restart' }, 'r5', ['close-gate', 'patch-images', 'open-gate']],
  [{ readers: 'none' }, 'r6', ['delete', 'create']],
])('an empty server with %j reaches %s by %j', async (features, target, moves) => {
  const { script, listMoves } = await start(features, target);
  await script.run();
  expect([listMoves(), script.holdfast.plan?.reached]).toEqual([moves, true]);
});

it('a player who has joined since the label is kept', async () => {
  const { script } = await start({ readers: 'none' }, 'r2');
  script.setPlayers(1);
  await script.run();
  await script.expectToWaitAndFinish();
});

it('a last check without an answer begins the wait, long before the label changes', async () => {
  const { script } = await start({ readers: 'none' }, 'r2');
  script.world.faults.add('silence');
  await script.run(() => script.world.trace.length > 0);
  expect(script.world.api.list('HookRun')).toHaveLength(1);
  expect(revisionOf(script.pod)).toBe('r1');
  script.world.faults.clear();
  await script.run();
  expect(revisionOf(script.pod)).toBe('r2');
});

it('a Service that appears during a restart gets a closed gate', async () => {
  const { script } = await start({ readers: 'late' }, 'r2');
  await script.run(() => revisionOf(script.pod) === 'r2');
  script.world.hasReader = true;
  await script.holdfast.step();
  expect(getReadinessGateState(script.pod)).toBe('closed');
  await script.run();
  expect([getReadinessGateState(script.pod), script.holdfast.plan?.reached]).toEqual(['open', true]);
});

it('an empty server is evicted at the first request', async () => {
  const { script } = await start({}, 'r1');
  await script.holdfast.evict(script.pod);
  expect([script.pods, script.world.api.list('HookRun')]).toEqual([[], []]);
});

it('the status does not count a pod whose restart the kubelet has yet to report', async () => {
  const { script } = await start({ readers: 'none', players: 'none' }, 'r2');
  await script.holdfast.step();
  await script.holdfast.step();
  expect(isReady(script.pod)).toBe(true);
  expect(script.holdfast.plan?.counts).toMatchObject({ updated: 1, ready: 0, available: 0 });
});

it('a fleet does not claim a pod for a player who joins between its containers', async () => {
  const { script } = await start({ kind: 'fleet', readers: 'none', policy: 'OrderedReady', sidecar: 'first' }, 'r4');
  script.world.faults.add('sidecarPull');
  await script.run(() => revisionOf(script.pod) === 'r4');
  script.setPlayers(1);
  await script.run();
  script.world.faults.clear();
  await script.run();
  expect(isClaimed(script.pod)).toBe(false);
  await script.expectToWaitAndFinish();
});

it('a crash after an update with an open gate is not taken for that update', async () => {
  const { script } = await start({ readers: 'none', sidecar: 'none' }, 'r2');
  await script.run();
  script.world.faults.add('gameCrash');
  await script.run();
  expect(awaitsRestartWithOpenGate(script.pod, script.world.api.nowMs)).toBe(false);
});

it('a gate opens before the restart is reported, and closes again if the old container becomes Ready', async () => {
  const { script, listMoves } = await start({ readers: 'service', syncs: 'failing', sidecar: 'none' }, 'r2');
  script.world.syncRandom.chance = () => true;
  await script.run();
  expect(listMoves()).toEqual(['close-gate', 'patch-images', 'open-gate', 'close-gate', 'open-gate']);
  expect(script.holdfast.plan?.reached).toBe(true);
});

it('a pod that stays in its EndpointSlice is not restarted, and the status says so', async () => {
  const { script, listMoves } = await start({ readers: 'service' }, 'r2');
  script.world.proxy.sync = () => {};
  await script.run();
  expect([listMoves(), script.status]).toEqual([['close-gate'], expect.stringContaining('StillInService')]);
  script.world.api.nowMs += 120_000;
  await script.run();
  expect(script.holdfast.plan?.trouble?.reason).toBe('StillInService');
});
