/** A pod whose update has a restart left, while its workload moves on. */
import { expect, it } from 'vitest';
import { getMoveMark } from '../../../core/pods/marks.ts';
import { playerStateOf } from '../../../core/pods/player-state.ts';
import { getReadinessGateState, revisionOf } from '../../../core/pods/predicates.ts';
import type { Draw } from './draw.ts';
import { start } from './script.ts';

const ORDERED: Partial<Draw> = { policy: 'OrderedReady', sidecar: 'first', gate: 'disabled', readers: 'none' };

it('saves again for a late player, even if a canceled update has taken over the mark after they left', async () => {
  const script = await start({ ...ORDERED, preUpdate: 'deadline' }, 1);
  const { holdfast, world } = script;
  holdfast.target = 'r4';
  await script.run(() => revisionOf(script.pod) === 'r4');
  script.setPlayers(1);
  await script.run(() => world.trace.some((line) => line.endsWith('deadline is Failed')));
  script.setPlayers(0);
  holdfast.target = 'r2';
  await script.run(() => getMoveMark(script.pod)?.revision === 'r2');
  world.faults.add('hookFailure');
  await script.run(() => playerStateOf(script.pod) === 'empty');
  world.faults.clear();
  expect(script.saves).toBe(1);
  holdfast.target = 'r4';
  await script.run();
  expect([script.saves, holdfast.plan?.reached]).toEqual([2, true]);
});

it('needs attention if it is stuck, and the wanted revision would only relabel it', async () => {
  const script = await start({ ...ORDERED, probe: 'deep' }, 1);
  const { holdfast, world } = script;
  world.faults.add('versionMute');
  holdfast.target = 'r4';
  await script.run();
  holdfast.target = 'r5';
  await script.run();
  holdfast.isAborted = true;
  for (let round = 0; round < 3; round += 1) await script.run();
  expect([script.revisions, holdfast.plan?.trouble?.reason]).toEqual([['r5'], 'PodsNotReady']);
});

it('keeps serving without a count until the budget allows the restart for its new files', async () => {
  const script = await start({ config: 'restart', gate: 'disabled', sidecar: 'none', maxWait: true }, 2);
  const { holdfast, world } = script;
  world.faults.add('versionMute');
  Object.assign(holdfast, { target: 'r2', partition: 1 });
  await script.run();
  const mute = script.pods.find((pod) => revisionOf(pod) === 'r2')!;
  holdfast.target = 'r5';
  await script.run(() => script.revisions.includes('r5'));
  world.isPulling = ({ metadata }) => metadata.uid !== mute.metadata.uid;
  world.api.objects.delete(script.pods.find(world.isPulling)!.metadata.name);
  await script.run();
  expect([revisionOf(script.pod), script.pod.spec.containers[0]!.image]).toEqual(['r5', 'game:2']);
});

it('a silent surplus server on a lost node waits for the budget like any other', async () => {
  const script = await start({ kind: 'GameStatefulSet', maxWait: true }, 3, {
    updateStrategy: { rollingUpdate: { maxUnavailable: 1 } },
  });
  const { world } = script;
  world.faults.add('silence');
  await script.run();
  script.edit({ replicas: 2 });
  await script.run(() => script.pods.some(getMoveMark));
  world.faults.add('kubeletOutage');
  for (const name of ['lobby-0', 'lobby-1']) world.api.objects.delete(name);
  await script.run();
  expect(script.pods.map(({ metadata }) => metadata.name)).toContain('lobby-2');
});

it('holds the rollout while it waits for its new files, even with players', async () => {
  const script = await start({ config: 'restart', maxWait: true }, 2, { updateStrategy: { maxUnavailable: 2 } });
  const { holdfast, world } = script;
  Object.assign(holdfast, { target: 'r5', partition: 1 });
  await script.run(() => script.revisions.includes('r5'));
  const updated = script.pods.find((pod) => revisionOf(pod) === 'r5')!;
  world.api.update(updated, { metadata: { labels: { 'holdfast.dev/players': 'occupied' } } });
  script.setPlayers(1, updated);
  holdfast.partition = 0;
  await holdfast.step();
  expect(script.revisions).toEqual(['r1', 'r5']);
});

it('gets its hook if its game starts behind the closed gate, although its relay is down by then', async () => {
  const script = await start({ players: 'none', ports: 'relay', preUpdate: 'timed', gate: 'grace' }, 0);
  const { holdfast, world } = script;
  holdfast.target = 'r3';
  world.isPulling = () => true;
  script.edit({ replicas: 1 });
  await script.run(() => script.pods.length === 1);
  holdfast.target = 'r4';
  await script.run(() => getReadinessGateState(script.pod) === 'closed');
  world.isPulling = () => false;
  world.faults.add('sidecarCrash');
  await script.run(() => script.revisions.includes('r4'));
  expect([script.revisions, script.saves]).toEqual([['r4'], 1]);
});
