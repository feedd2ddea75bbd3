import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { TIME_LIMITS, watchProgress } from './stall.ts';

beforeEach(() => void vi.useFakeTimers({ now: 0 }));
afterEach(() => void vi.useRealTimers());

test.each([
  ['a slow download', () => Date.now() * 10, false],
  ['work that cannot be measured', () => undefined, false],
  ['a trickle of retries', () => Date.now(), true],
  ['a download that stops', () => Math.min(Date.now(), 600_000) * 10_000, true],
])('an hour of %s', (_, countBytes, isStalled) => {
  const { stalled, stop } = watchProgress(countBytes, () => TIME_LIMITS.stallMs);
  vi.advanceTimersByTime(3_600_000);
  stop();
  expect(stalled.aborted).toBe(isStalled);
});
