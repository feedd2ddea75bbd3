import { expect, onTestFinished, test, vi } from 'vitest';
import { createThrottleLog } from './throttle-log.ts';

test('logs the first rejection, and then a count every 30 seconds', () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const warn = vi.fn();
  const onThrottle = createThrottleLog({ warn });
  for (let second = 0; second <= 60; second += 1) {
    onThrottle({ method: 'POST', waitedMs: 1_000 });
    vi.advanceTimersByTime(1_000);
  }
  expect(warn.mock.calls.map(([fields]) => fields)).toEqual([{ rejected: 1 }, { rejected: 30 }, { rejected: 30 }]);
});
