import { expect, it } from 'vitest';
import { imagePatchOf, inPlaceStageOf } from '../../../core/pods/in-place/state.ts';
import { playerStateOf } from '../../../core/pods/player-state.ts';
import { conditionOf, revisionOf } from '../../../core/pods/predicates.ts';
import { GATE_CLOSED_REASON } from '../../../core/well-known-keys.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { withCondition } from '../api-server.ts';
import { isUp } from './containers.ts';
import type { Draw } from './draw.ts';
import { Script } from './script.ts';

it("a hook's time limit does not apply to the wait, and the hook saves again after it", async () => {
  const script = await new Script({ preDelete: 'timed' }).updateOccupied('r2');
  await script.expectToWaitAndFinish();
  expect(script.saves).toBe(2);
});

it('a hot patch without the loader waits', async () => {
  await (await new Script({ strategy: 'HotPatchUpdate' }).updateOccupied('r2')).expectToWaitAndFinish();
});

it('a Pending pod keeps its players', async () => {
  const script = new Script({ strategy: 'RollingUpdate' });
  script.world.faults.add('sidecarPull');
  await script.updateOccupied('r3');
  expect(script.pod.status?.phase).toBe('Pending');
  await script.expectToWaitAndFinish();
});

it('a crashing sidecar with the only host port is not taken for a game that has players', async () => {
  const script = await new Script({ ports: 'relay' }).updateOccupied('r6', 'sidecarCrash');
  await script.expectToWaitAndFinish();
});

it('the hook saves again if that sidecar crashes before the wait has seen the players leave', async () => {
  const script = await new Script({ ports: 'relay', preDelete: 'timed' }).updateOccupied('r6');
  const { world, holdfast, pod } = script;
  script.setPlayers(0);
  world.faults.add('sidecarCrash').add('controllerOutage');
  await script.run();
  await holdfast.evict(script.pod);
  expect([script.pod?.metadata.uid, script.saves]).toEqual([pod.metadata.uid, 1]);
  world.faults.delete('controllerOutage');
  await script.run(() => script.revisions.includes('r6'));
  expect(script.revisions).toEqual(['r6']);
  expect(script.saves).toBeGreaterThan(1);
});

it.each(['none', 'all'] as const)('the pre-update hook runs before a recreation (players: %s)', async (players) => {
  const script = await new Script({ preUpdate: 'kick', players }).updateOccupied('r6');
  expect([script.cutOff, script.saves, revisionOf(script.pod)]).toEqual([0, 1, 'r6']);
});

it('a sidecar is updated under the players only if they do not depend on it', async () => {
  const { cutOff, pod, holdfast } = await new Script({ players: 'named', preDelete: 'kick' }).updateOccupied('r3');
  expect([cutOff, playerStateOf(pod), holdfast.plan?.reached]).toEqual([0, 'occupied', true]);
  await (await new Script({}).updateOccupied('r3')).expectToWaitAndFinish();
});

it('skipping a failed hook leaves the wait, and ending that is a decision of its own', async () => {
  const script = await new Script({ preDelete: 'timed' }).updateOccupied('r2', 'hookFailure');
  expect(script.status).toContain('after a skip, the pod still waits for its players');
  await script.send('skippedAtMs');
  await script.send('abortedAtMs');
  expect([script.cutOff, script.status]).toEqual([0, expect.stringContaining('a skip cuts off 2 players')]);
  await script.send('skippedAtMs');
  expect([script.cutOff, revisionOf(script.pod)]).toEqual([2, 'r2']);
});

it('a scale-in with a deadline turns to a server that has emptied', async () => {
  const script = new Script({ preDelete: 'deadline' }, 2);
  const { api } = script.world;
  await script.run();
  for (const pod of api.pods) script.setPlayers(1, pod);
  await script.run();
  script.edit({ replicas: 1 });
  await script.run(() => api.list('HookRun').length > 0);
  script.setPlayers(
    0,
    api.pods.find(({ metadata }) => !metadata.annotations?.['holdfast.dev/move']),
  );
  await script.run();
  expect([script.cutOff, api.pods.map(playerStateOf)]).toEqual([0, ['occupied']]);
});

const UNFINISHED: [string, Partial<Draw>, string][] = [
  ['two containers', { policy: 'OrderedReady', sidecar: 'first' }, 'r4'],
  ['new configuration and its restart', { config: 'restart' }, 'r5'],
];

async function joinMidUpdate(features: Partial<Draw>, target: string): Promise<Script> {
  const script = new Script(features);
  await script.run();
  script.holdfast.target = target;
  await script.run(() => revisionOf(script.pod) === target);
  script.setPlayers(1);
  await script.run();
  return script;
}

it.each(UNFINISHED)('a player who joins between %s stays, even through a silence', async (_, features, target) => {
  const script = await joinMidUpdate({ ...features, preUpdate: 'timed', postUpdate: true }, target);
  script.world.faults.add('silence');
  await script.run();
  script.world.faults.clear();
  await script.run();
  await script.expectToWaitAndFinish();
});

it.each(UNFINISHED)('the wait between %s can be ended in each way', async (_, features, target) => {
  const skipped = await joinMidUpdate(features, target);
  await skipped.send('abortedAtMs');
  await skipped.send('skippedAtMs');
  const uncounted = await joinMidUpdate(features, target);
  uncounted.edit({ players: null });
  await uncounted.run();
  const limited = await joinMidUpdate({ ...features, preUpdate: 'deadline' }, target);
  for (const { cutOff, holdfast } of [skipped, uncounted, limited])
    expect([cutOff, holdfast.plan?.reached]).toEqual([1, true]);
});

it.each(UNFINISHED)(
  'the hook saves again between %s, although a newer update has taken the wait',
  async (_, features, target) => {
    const script = await joinMidUpdate({ ...features, preDelete: 'timed' }, target);
    script.holdfast.target = 'r6';
    await script.run();
    script.setPlayers(0);
    const { api } = script.world;
    const savesBefore = script.saves;
    const { onPodWrite } = api;
    let savesAtStop: number | undefined;
    api.onPodWrite = (before, after) => {
      if (isUp(before, 'game') && !(after && isUp(after, 'game'))) savesAtStop ??= script.saves;
      onPodWrite(before, after);
    };
    await script.run();
    expect([savesAtStop, script.revisions]).toEqual([savesBefore + 1, ['r6']]);
  },
);

it('a waiver does not outlast an update that stalls', async () => {
  const script = await new Script({ policy: 'OrderedReady', sidecar: 'first' }).updateOccupied('r4', 'sidecarPull');
  await script.send('abortedAtMs');
  await script.send('skippedAtMs');
  script.world.api.nowMs += 600_000;
  script.world.faults.clear();
  await script.run();
  await script.expectToWaitAndFinish();
});

it('the hook saves again if an outage has kept the wait from counting', async () => {
  const script = await new Script({ preDelete: 'timed' }).updateOccupied('r1');
  script.holdfast.target = 'r2';
  await script.run(() => script.saves === 1);
  script.world.api.nowMs += 600_000;
  script.setPlayers(0);
  await script.run();
  expect([script.saves, revisionOf(script.pod)]).toEqual([2, 'r2']);
});

it('a game that runs in a Pending pod is kept although it has never answered', async () => {
  const script = new Script({ strategy: 'RollingUpdate', ports: 'exporter' });
  script.world.faults.add('sidecarPull');
  await script.run();
  script.setPlayers(1);
  script.holdfast.target = 'r3';
  await script.run();
  expect([script.cutOff, script.holdfast.plan?.trouble?.reason]).toEqual([0, 'ServerSilent']);
});

it('so is one without a host port, whose first container is a sidecar that cannot start', async () => {
  const script = new Script({ strategy: 'RollingUpdate', ports: 'internal', sidecar: 'first' });
  script.world.faults.add('sidecarPull').add('silence');
  await script.run();
  script.setPlayers(1);
  script.holdfast.target = 'r3';
  await script.run();
  expect([script.cutOff, script.holdfast.plan?.trouble?.reason]).toEqual([0, 'ServerSilent']);
});

it('an empty game that hangs and then crashes beside its exporter holds up no fix', async () => {
  const script = new Script({ strategy: 'RollingUpdate', ports: 'exporter' });
  for (const fault of ['silence', 'gameCrash'] as const) {
    await script.run();
    script.world.faults.add(fault);
  }
  script.holdfast.target = 'r2';
  await script.run();
  expect(revisionOf(script.pod)).toBe('r2');
});

it('pods without a gate finish their restart for new configuration, although the budget has shrunk', async () => {
  const script = new Script({ gate: 'disabled', config: 'restart', players: 'none' }, 2);
  await script.run();
  script.holdfast.target = 'r5';
  await script.run(() => revisionOf(script.pod) === 'r5');
  script.edit({ updateStrategy: { maxUnavailable: 1 } });
  await script.run();
  expect(script.holdfast.plan?.reached).toBe(true);
});

it('a hot patch that overtakes a reload restarts no game while the budget is used up', async () => {
  const script = new Script({ strategy: 'HotPatchUpdate', gate: 'disabled', config: 'reload', players: 'none' }, 2);
  const { holdfast, world } = script;
  await script.run();
  script.edit({ updateStrategy: { ...holdfast.workload.spec.updateStrategy, maxUnavailable: 1 } });
  const hasRevision = (name: string) => () => script.revisions.includes(name);
  holdfast.target = 'r5';
  await script.run(hasRevision('r5'));
  const isAt = (name: string) => () => revisionOf(script.pods.find(imagePatchOf)!) === name;
  for (const target of ['r1', 'r2']) {
    holdfast.target = target;
    await script.run(isAt(target));
  }
  const patched = script.pods.find(imagePatchOf)!;
  expect(imagePatchOf(patched)).toMatchObject({ pending: ['game'], delivery: {} });

  world.isPulling = ({ metadata }) => metadata.uid !== patched.metadata.uid;
  world.api.objects.delete(script.pods.find((pod) => pod !== patched)!.metadata.name);
  const isPatchedUp = () => isUp(world.api.objects.get(patched.metadata.name) as Pod, 'game');
  await script.run(() => !isPatchedUp());
  expect(isPatchedUp()).toBe(true);

  world.isPulling = () => false;
  await script.run();
  expect([script.revisions, holdfast.plan?.reached]).toEqual([['r2', 'r2'], true]);
});

it('the rest of an update saves again for a player whom only the hook of a canceled update has seen', async () => {
  const script = new Script({ preUpdate: 'deadline', policy: 'OrderedReady', sidecar: 'first', gate: 'disabled' });
  const { holdfast, world } = script;
  await script.run();
  holdfast.target = 'r4';
  await script.run(() => revisionOf(script.pod) === 'r4');
  holdfast.target = 'r2';
  script.setPlayers(1);
  await script.run(() => world.trace.some((line) => line.endsWith('deadline is Failed')));
  script.setPlayers(0);
  world.faults.add('hookFailure');
  await script.run(() => playerStateOf(script.pod) === 'empty');
  world.faults.clear();
  expect(script.saves).toBe(1);

  holdfast.target = 'r4';
  await script.run(() => !isUp(script.pod, 'game'));
  expect([isUp(script.pod, 'game'), script.saves, script.cutOff]).toEqual([false, 2, 0]);
});

it('a game that hangs after its restart needs attention, although a reload has given its pod another revision', async () => {
  const script = new Script({ config: 'reload', probe: 'deep', players: 'none' });
  const { holdfast, world } = script;
  await script.run();
  holdfast.target = 'r2';
  await script.run();
  holdfast.target = 'r5';
  await script.run(() => script.pod.spec.containers[0]?.image === 'game:1');
  holdfast.target = 'r1';
  await script.run(() => revisionOf(script.pod) === 'r1');
  expect(conditionOf(script.pod, 'InPlaceUpdateReady')).toMatchObject({ status: 'False', message: 'r5' });
  expect(inPlaceStageOf(script.pod, world.api.nowMs).stage).not.toBe('grace');
  await script.run(() => isUp(script.pod, 'game'));
  world.serverOf(script.pod).isFrozen = true;
  await script.run();
  await script.run();
  expect(holdfast.plan?.trouble?.reason).toBe('PodsNotReady');
  expect(script.status).toContain('container game is running, but is not passing its readiness probe');
});

it('a game that hangs after its restart needs attention, although its gate was closed for an update that is canceled', async () => {
  const script = new Script({ probe: 'deep', players: 'none' });
  const { holdfast, world } = script;
  await script.run();
  holdfast.target = 'r2';
  await script.run(() => revisionOf(script.pod) === 'r2' && isUp(script.pod, 'game'));
  world.serverOf(script.pod).isFrozen = true;
  const gate = { type: 'InPlaceUpdateReady', status: 'False', reason: GATE_CLOSED_REASON, message: 'r4' } as const;
  world.api.update(withCondition(script.pod, gate));
  await script.run();
  await script.run();
  expect(holdfast.plan?.trouble?.reason).toBe('PodsNotReady');
  expect(script.status).not.toContain('grace period');
});
