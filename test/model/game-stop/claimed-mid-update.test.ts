/** A player joins a fleet's pod whose sidecar has failed before the update was complete, so its post-update hook cannot start. */
import { expect, it } from 'vitest';
import { isClaimedForPlayers } from '../../../core/claims/claim.ts';
import { getMoveMark, getPostUpdateMark } from '../../../core/pods/marks.ts';
import { revisionOf } from '../../../core/pods/predicates.ts';
import { isUp } from './containers.ts';
import type { Draw, Fault } from './draw.ts';
import { Script } from './script.ts';

async function breakSidecar(fault: Fault, isAborted: boolean, features: Partial<Draw> = {}) {
  const script = new Script({
    kind: 'fleet',
    strategy: 'HotPatchUpdate',
    players: 'named',
    preDelete: 'deadline',
    postUpdate: true,
    ...features,
    faults: [fault],
  });
  const { world, holdfast } = script;
  await script.run();
  const { name } = script.pod.metadata;
  holdfast.target = 'r3';
  await script.run(() => revisionOf(script.pod) === 'r3');
  // An abort would replace the pod, unless the template has changed again.
  if (isAborted) Object.assign(holdfast, { target: 'r2', isAborted });
  await script.run(() => revisionOf(script.pod) === holdfast.wanted);
  const { has } = world;
  world.has = (each, pod) => (each === fault ? pod?.metadata.name === name : has.call(world, each, pod));
  // The player cancels the pod's deletion, which calls for the post-update hook even after a hot patch.
  if (fault === 'sidecarExit') await script.run(() => getMoveMark(script.pod) !== undefined);
  script.setPlayers(1);
  await script.run();
  expect([script.pod.metadata.name, isClaimedForPlayers(script.pod), isUp(script.pod, 'side')]).toEqual([
    name,
    true,
    false,
  ]);
  expect(getPostUpdateMark(script.pod)).toBeDefined();
  return { script, name };
}

it('an abort ends although that sidecar has exited for good', async () => {
  const { script } = await breakSidecar('sidecarExit', true);
  expect([script.holdfast.plan?.reached, script.status, script.cutOff]).toEqual([true, '', 0]);
});

it.each([
  ['sidecarExit', false],
  ['sidecarCrash', false],
  ['sidecarCrash', true],
] as const)('a rollout that waits for the hook names the pod (%s, aborted: %s)', async (fault, isAborted) => {
  const { script, name } = await breakSidecar(fault, isAborted, { strategy: 'InplaceUpdate', gate: 'disabled' });
  expect([script.holdfast.plan?.reached, script.cutOff]).toEqual([false, 0]);
  expect(script.status).toContain(`PodsNotReady: Pod ${name} is not available: container side`);
});
