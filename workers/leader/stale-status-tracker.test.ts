import { expect, onTestFinished, test, vi } from 'vitest';
import type { StaleStatus } from '../../core/outcome/stale-statuses.ts';
import { StaleStatusTracker } from './stale-status-tracker.ts';

test('a contradiction is published once the same status has had it for 8 s', () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const staleStatus = (reason: StaleStatus['reason'], resourceVersion: string): StaleStatus => ({
    reason,
    object: { metadata: { name: 'lobby', uid: '1', resourceVersion } },
  });
  const tracker = new StaleStatusTracker();
  let found: StaleStatus[] = [];
  onTestFinished(tracker.start(() => found, { info() {}, warn() {} }));
  const after = (seconds: number, ...staleStatuses: StaleStatus[]): string[] => {
    found = staleStatuses;
    vi.advanceTimersByTime(1000 * seconds);
    return tracker.staleStatuses.map(({ reason }) => reason);
  };
  expect(after(8, staleStatus('Contradicted', '1'))).toEqual([]);
  expect(after(8, staleStatus('Contradicted', '2'))).toEqual([]);
  expect(after(2, staleStatus('Contradicted', '2'))).toEqual(['Contradicted']);
  expect(after(2, staleStatus('Draining', '2'))).toEqual(['Draining']);
  expect(after(2)).toEqual([]);
});
