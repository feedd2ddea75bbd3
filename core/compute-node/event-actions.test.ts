import { expect, test } from 'vitest';
import { isNewFailure } from './event-actions.ts';

test.each([
  [{ phase: 'Starting' }, { phase: 'Failed', reason: 'StartFailed' }, true],
  [{ phase: 'Running' }, { phase: 'Unknown', reason: 'NodeUnreachable' }, true],
  [{ phase: 'Running' }, { phase: 'Starting', reason: 'GuestPanicked' }, true],
  [{ phase: 'Running' }, { phase: 'Stopped', reason: 'Crashed' }, true],
  [{ phase: 'Stopped', reason: 'Crashed' }, { phase: 'Starting', reason: 'Crashed' }, false],
  [{ phase: 'Failed', reason: 'CrashLoop' }, { phase: 'Starting', reason: 'Crashed' }, false],
  [{ phase: 'Running' }, { phase: 'Stopped', reason: 'GuestShutdown' }, false],
])('from %j to %j: %s', (before, after, want) => {
  expect(isNewFailure(before, after)).toBe(want);
});
