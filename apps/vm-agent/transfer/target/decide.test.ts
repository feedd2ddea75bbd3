import { expect, test } from 'vitest';
import { decideTarget, failTarget, type TargetAttempt } from './decide.ts';

const FAILURE = { reason: 'TargetFailed' };
const at = (stage: TargetAttempt['stage']) => ({ id: 'id', role: 'Target', mode: 'Live', stage }) as TargetAttempt;

test.each([
  ['new', 'none', 'refuse'],
  ['listening', 'incoming', 'refuse'],
  ['listening', 'accepted', 'activate'],
  ['listening', 'none', 'abandon'],
  ['accepted', 'none', 'abandon'],
] as const)('after a failed action at the stage %s with the record %s, the next is %s', (stage, record, action) => {
  const pod = { hasOwnDisk: false, launcher: 'ready', wasCalled: true, hasGuestArrived: true } as const;
  const decision = decideTarget(failTarget(at(stage), record, FAILURE), { ...pod, nowMs: 0, request: {}, record });
  expect(decision.action).toBe(action);
});
