import { beforeEach, describe, expect, test, vi } from 'vitest';
import { Backoff } from './backoff.ts';
import { TokenBucket } from './token-bucket.ts';

describe('the token bucket', () => {
  beforeEach(() => {
    vi.useFakeTimers();
    return () => vi.useRealTimers();
  });

  test('allows a burst, then limits to qps in FIFO order', async () => {
    const bucket = new TokenBucket({ qps: 10, burst: 2 });
    const startedAt = performance.now();
    const passed: [number, number][] = [];
    const takes = [0, 1, 2, 3].map(async (i) => {
      expect(await bucket.take()).toBe(true);
      passed.push([i, Math.round(performance.now() - startedAt)]);
    });
    await vi.runAllTimersAsync();
    await Promise.all(takes);
    expect(passed).toEqual([
      [0, 0],
      [1, 0],
      [2, 100],
      [3, 200],
    ]);
  });

  test('returns false if the token would arrive too late or the signal is aborted', async () => {
    const bucket = new TokenBucket({ qps: 1, burst: 1 });
    await bucket.take();
    expect(await bucket.take({ notAfter: performance.now() + 500 })).toBe(false);
    expect(await bucket.take({ signal: AbortSignal.abort() })).toBe(false);
  });

  test('refunds the token of an aborted waiter', async () => {
    const bucket = new TokenBucket({ qps: 1, burst: 1 });
    await bucket.take();
    const stop = new AbortController();
    const aborted = bucket.take({ signal: stop.signal });
    stop.abort();
    expect(await aborted).toBe(false);
    const next = bucket.take();
    await vi.advanceTimersByTimeAsync(1_000);
    expect(await next).toBe(true);
  });

  test('refills no further than the burst size', async () => {
    const bucket = new TokenBucket({ qps: 1, burst: 2 });
    await vi.advanceTimersByTimeAsync(60_000);
    await bucket.take();
    await bucket.take();
    expect(await bucket.take({ notAfter: performance.now() + 900 })).toBe(false);
  });
});

test('backoff doubles up to its cap, jitters by half and resets', () => {
  const high = new Backoff({ firstMs: 100, maxMs: 500, random: () => 1 });
  expect([1, 2, 3, 4, 5].map(() => high.next())).toEqual([100, 200, 400, 500, 500]);
  high.reset();
  expect(high.next()).toBe(100);
  const low = new Backoff({ firstMs: 100, maxMs: 500, random: () => 0 });
  expect([1, 2].map(() => low.next())).toEqual([50, 100]);
});
