import { expect, test } from 'vitest';
import { aWorkload, planInput } from '../../test/support/fixtures/pods.ts';
import type { ObservedState } from './plan-input.ts';
import { recoverRollout } from './recover-rollout.ts';

const steps = [{ pause: {} }, { pause: { duration: 60 } }];
const paused = { pauseConditions: [{ reason: 'PausedByCanaryPauseStep' }] };

test.each([
  ['its own flag', { updateRevision: 'r2', canary: { followsUnapproved: true } }, true],
  ['its own pause', { updateRevision: 'r2', ...paused }, undefined],
  ["its predecessor's pause", { updateRevision: 'r0', ...paused }, true],
  ["its predecessor's timed pause", { updateRevision: 'r0', ...paused, currentStepIndex: 1 }, undefined],
  ["its predecessor's flag", { updateRevision: 'r0', canary: { followsUnapproved: true } }, true],
])('whether a rebuilt rollout follows an unapproved one, after %s', (_, status, expected) => {
  const workload = { ...aWorkload({ updateStrategy: { canary: { steps } } }), status };
  expect(recoverRollout({ workload, input: planInput({}) } as ObservedState).followsUnapproved).toBe(expected);
});
