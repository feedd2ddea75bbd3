import { describe, expect, test } from 'vitest';
import { BellBoard } from './work-queue.ts';

const KEY = 'gamedeployment/default/lobby';
const OTHER = 'gamedeployment/default/arena';

/** Enqueues a pod event at a fixed interval. Returns the times, in milliseconds, at which a request was taken. */
function collectSendTimes(queue: BellBoard, untilMs: number, intervalMs: number): number[] {
  const times: number[] = [];
  for (let now = 0; now <= untilMs; now += intervalMs) {
    queue.press(KEY, 'pods', 'pods');
    if (queue.take(now).length > 0) times.push(now);
  }
  return times;
}

describe('deduplication and rate limiting', () => {
  test('the first request is due immediately', () => {
    const queue = new BellBoard();
    queue.press(KEY, 'added', 'object');
    expect(queue.nextAt()).toBe(Number.NEGATIVE_INFINITY);
    expect(queue.take(0)).toEqual([{ key: KEY, reason: 'added' }]);
    expect(queue.nextAt()).toBeUndefined();
  });

  test('backs off by 1, 2, 4, 8 and then 10 seconds without progress', () => {
    expect(collectSendTimes(new BellBoard(), 40_000, 100)).toEqual([0, 1_000, 3_000, 7_000, 15_000, 25_000, 35_000]);
  });

  test('progress resets the interval to one second', () => {
    const queue = new BellBoard();
    collectSendTimes(queue, 6_900, 100);
    queue.sawEffect(KEY);
    queue.press(KEY, 'pods', 'pods');
    expect(queue.take(7_000)).toHaveLength(1);
    queue.press(KEY, 'pods', 'pods');
    expect(queue.take(7_999)).toHaveLength(0);
    expect(queue.take(8_000)).toHaveLength(1);
  });

  test('an object event bypasses the backoff caused by pod events', () => {
    const queue = new BellBoard();
    collectSendTimes(queue, 14_900, 100);
    queue.press(KEY, 'modified', 'object');
    expect(queue.take(14_950)).toEqual([{ key: KEY, reason: 'modified' }]);
  });

  test('merges the requests for a key and prefers the reason of an object event', () => {
    const queue = new BellBoard();
    queue.press(KEY, 'pods', 'pods');
    queue.press(KEY, 'modified', 'object');
    queue.press(KEY, 'pods', 'pods');
    expect(queue.take(0)).toEqual([{ key: KEY, reason: 'modified' }]);
  });

  test('rate limits each key separately', () => {
    const queue = new BellBoard();
    collectSendTimes(queue, 15_000, 100);
    queue.press(OTHER, 'added', 'object');
    expect(queue.take(15_001).map(({ key }) => key)).toContain(OTHER);
  });

  test('takes at most the limit and keeps the rest queued', () => {
    const queue = new BellBoard();
    queue.press(KEY, 'added', 'object');
    queue.press(OTHER, 'added', 'object');
    expect(queue.take(0, 1)).toEqual([{ key: KEY, reason: 'added' }]);
    expect(queue.take(0, 1)).toEqual([{ key: OTHER, reason: 'added' }]);
  });
});

describe('while the workload is reconciling', () => {
  test('defers pod events and enqueues one request when it settles', () => {
    const queue = new BellBoard();
    queue.sawMoving(KEY, true);
    queue.press(KEY, 'pods', 'pods');
    queue.press(KEY, 'pods', 'pods');
    expect(queue.nextAt()).toBeUndefined();
    queue.sawMoving(KEY, false);
    expect(queue.take(0)).toEqual([{ key: KEY, reason: 'settled' }]);
    queue.sawMoving(KEY, false);
    expect(queue.nextAt()).toBeUndefined();
  });

  test('enqueues nothing on settling if no event was deferred', () => {
    const queue = new BellBoard();
    queue.sawMoving(KEY, true);
    queue.sawMoving(KEY, false);
    expect(queue.take(0)).toEqual([]);
  });

  test('does not defer object events', () => {
    const queue = new BellBoard();
    queue.sawMoving(KEY, true);
    queue.press(KEY, 'modified', 'object');
    expect(queue.take(0)).toHaveLength(1);
  });
});

describe('failed requests', () => {
  test('are retried with exponential backoff of at most 30 seconds', () => {
    const queue = new BellBoard();
    queue.press(KEY, 'added', 'object');
    const waits: number[] = [];
    let now = 0;
    for (let failures = 0; failures < 9; failures += 1) {
      const [request] = queue.take(now);
      expect(request).toEqual({ key: KEY, reason: 'added' });
      queue.failed(request!, now);
      const next = queue.nextAt() ?? Number.NaN;
      waits.push(next - now);
      now = next;
    }
    // The no-progress backoff applies too, and the longer delay wins.
    expect(waits).toEqual([1_000, 2_000, 4_000, 8_000, 10_000, 16_000, 30_000, 30_000, 30_000]);
  });

  test('start again from the initial backoff after a success', () => {
    const queue = new BellBoard();
    const request = { key: KEY, reason: 'pods' };
    for (let failures = 0; failures < 5; failures += 1) queue.failed(request, 0);
    queue.rung(request);
    queue.take(60_000);
    queue.sawEffect(KEY);
    queue.failed(request, 60_000);
    expect(queue.nextAt()).toBe(61_000);
  });
});

test('forgets a deleted object only after its last request was taken', () => {
  const queue = new BellBoard();
  queue.press(KEY, 'deleted', 'object');
  queue.forget(KEY);
  expect(queue.take(0)).toEqual([{ key: KEY, reason: 'deleted' }]);
  queue.forget(KEY);
  queue.press(KEY, 'added', 'object');
  expect(queue.take(1)).toHaveLength(1);
});
