import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { OBSERVE_HEARTBEAT_MS, withHeartbeat } from './attempt.ts';

const startAttempt = (everyMs?: number) => {
  const { promise, resolve } = Promise.withResolvers<void>();
  const attempt = { number: 1, signal: new AbortController().signal, heartbeat: vi.fn<() => void>() };
  const end = withHeartbeat(attempt, () => promise, everyMs);
  const finish = async () => {
    resolve();
    await end;
  };
  return { heartbeat: attempt.heartbeat, end: finish };
};

describe('withHeartbeat', () => {
  beforeEach(() => vi.useFakeTimers());
  afterEach(() => vi.useRealTimers());

  it('sends no heartbeat for a short attempt', async () => {
    const { heartbeat, end } = startAttempt();
    vi.advanceTimersByTime(1_900);
    await end();
    vi.advanceTimersByTime(60_000);
    expect(heartbeat).not.toHaveBeenCalled();
  });

  it('stays within the 10 s heartbeat timeout even if one heartbeat is lost', async () => {
    for (const everyMs of [undefined, OBSERVE_HEARTBEAT_MS]) {
      const { heartbeat, end } = startAttempt(everyMs);
      vi.advanceTimersByTime(10_000);
      expect(heartbeat.mock.calls.length).toBeGreaterThanOrEqual(2);
      await end();
    }
  });
});
