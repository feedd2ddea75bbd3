import { expect, it } from 'vitest';
import { aGamePod, PLAYERS } from '../../../test/support/fixtures/game-pods.ts';
import { moveTargetOf } from '../../../test/support/fixtures/pod-activities.ts';
import { aPermit, aPod, aWorkload, NOW } from '../../../test/support/fixtures/pods.ts';
import { GATE_CLOSED_REASON, READINESS_GATE } from '../../well-known-keys.ts';
import { isMoveStillValid } from './revalidate.ts';

const hook = { hook: { templateName: 'drain' } };

it.each([
  ['Pending', { preInplaceUpdateStrategy: hook }, true],
  ['Running', {}, true],
  ['Running', { preInplaceUpdateStrategy: hook }, false],
  ['Running', { preDeleteUpdateStrategy: hook }, false],
] as const)('closing the gate of an unready %s pod with %j is retried: %s', (phase, spec, isRetried) => {
  const pod = aPod('r1').phase(phase).notReady().build();
  if (phase === 'Pending') pod.status!.containerStatuses = [];
  const { name, uid = '' } = pod.metadata;
  const planned = { pod: name, uid, resourceVersion: '0', reason: '', revision: 'r2', thenPatch: true, spends: false };
  expect(isMoveStillValid(pod, { act: 'close-gate', permit: aPermit(), ...planned }, NOW, aWorkload(spec))).toBe(
    isRetried,
  );
});

it('an image patch is not sent again once a player has been counted', () => {
  const gate = { type: READINESS_GATE, status: 'False', reason: GATE_CLOSED_REASON, message: 'r2' } as const;
  const retries = (['empty', 'occupied'] as const).map((state) => {
    const pod = aGamePod(0, state).condition(gate).build();
    const planned = { ...moveTargetOf(pod), revision: 'r2', spends: false, permit: aPermit('empty') };
    return isMoveStillValid(pod, { act: 'patch-images', ...planned }, NOW);
  });
  expect(retries).toEqual([true, false]);
});

it.each([
  ['stopped', { players: PLAYERS }, false],
  ['none', { preInplaceUpdateStrategy: hook }, false],
  ['none', { players: PLAYERS }, true],
  ['none', {}, true],
] as const)('an image patch with the permit %s and %j is sent again to a game that runs: %s', (check, spec, isSent) => {
  const gate = { type: READINESS_GATE, status: 'False', reason: GATE_CLOSED_REASON, message: 'r2' } as const;
  const pod = aGamePod(0, 'starting').condition(gate).build();
  const planned = { ...moveTargetOf(pod), revision: 'r2', spends: false, permit: aPermit(check) };
  expect(isMoveStillValid(pod, { act: 'patch-images', ...planned }, NOW, aWorkload(spec))).toBe(isSent);
});
