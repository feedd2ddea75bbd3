import { NamespaceNotFoundError } from '@temporalio/common';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { UserFacingError } from '../../core/errors.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import { DatabaseError, OtherClusterError } from './errors.ts';
import { type PeriodicCheck, TemporalHealthCheck, type TemporalNeed } from './health-check.ts';

useTestClock('manual');

const log = { info: () => undefined, warn: () => undefined };
const unavailable = () => new UserFacingError('Cannot connect to Temporal at here:1', { isTransient: true });
const hasWork = (): TemporalNeed => 'work';
let health: TemporalHealthCheck;

beforeEach(() => {
  health = new TemporalHealthCheck(log);
});
afterEach(() => health.stop());

test('retries transient errors and reports them in the meantime', async () => {
  const errors = [unavailable(), unavailable()];
  const connecting = health.connect(async () => {
    const next = errors.shift();
    if (next !== undefined) throw next;
    return 'here';
  });
  await vi.advanceTimersByTimeAsync(500);
  expect(health.problem).toBe('Cannot connect to Temporal at here:1');
  await vi.advanceTimersByTimeAsync(10_000);
  expect([await connecting, health.problem]).toEqual(['here', undefined]);
});

test.each([
  ['a configuration error', new UserFacingError('no such namespace')],
  ['a programming error', new TypeError('x is not a function')],
])('does not retry %s', async (_title, error) => {
  await expect(health.connect(() => Promise.reject(error))).rejects.toBe(error);
});

test('stop aborts the retries', async () => {
  const connecting = health.connect(() => Promise.reject(unavailable()));
  const ended = expect(connecting).rejects.toThrow(/aborted/);
  await vi.advanceTimersByTimeAsync(500);
  health.stop();
  await ended;
});

/** Temporal answers at once, and the write ends after `ms`. */
const writeTaking = (ms: number, error?: Error) => async (onAnswer: () => void) => {
  onAnswer();
  await new Promise((resolve) => setTimeout(resolve, ms));
  if (error !== undefined) throw error;
};

test('slow writes are no outage', async () => {
  health.monitor(writeTaking(14_000), hasWork);
  for (let second = 0; second < 60; second += 1) {
    await vi.advanceTimersByTimeAsync(1_000);
    expect([health.unavailableForMs, health.problem]).toEqual([0, undefined]);
  }
});

test('an outage counts from the start of the first write that fails, although Temporal keeps answering', async () => {
  health.monitor(writeTaking(15_000, new DatabaseError('no writes', undefined)), hasWork);
  await vi.advanceTimersByTimeAsync(30_000);
  expect([health.unavailableForMs, health.isDatabaseFailing]).toEqual([25_000, false]);
  await vi.advanceTimersByTimeAsync(10_000);
  expect([health.problem, health.isDatabaseFailing]).toEqual(['no writes', true]);
});

test('reports a problem after two consecutive failures and clears it on success', async () => {
  let isDown = true;
  health.monitor(async () => {
    if (isDown) throw new Error('deadline exceeded');
  }, hasWork);
  await vi.advanceTimersByTimeAsync(6_000);
  expect(health.problem).toBeUndefined();
  await vi.advanceTimersByTimeAsync(5_000);
  expect(health.problem).toBe('Temporal is unavailable: deadline exceeded');
  isDown = false;
  await vi.advanceTimersByTimeAsync(5_000);
  expect(health.problem).toBeUndefined();
});

test('measures an outage from the start of the first check that fails or hangs', async () => {
  const response = Promise.withResolvers<void>();
  health.monitor(() => response.promise, hasWork);
  await vi.advanceTimersByTimeAsync(35_000);
  expect(health.unavailableForMs).toBe(30_000);
  const beforeResponseMs = performance.now();
  response.resolve();
  await vi.advanceTimersByTimeAsync(1);
  expect([health.unavailableForMs, health.wasReachableAfter(beforeResponseMs)]).toEqual([0, false]);
  await vi.advanceTimersByTimeAsync(5_000);
  expect(health.wasReachableAfter(beforeResponseMs)).toBe(true);
});

test('reports a namespace claimed by another cluster with the original message', async () => {
  health.monitor(
    () => Promise.reject(new UserFacingError('This Temporal namespace belongs to another cluster')),
    hasWork,
  );
  await vi.advanceTimersByTimeAsync(11_000);
  expect(health.problem).toBe('This Temporal namespace belongs to another cluster');
});

test('does not report a failed lookup of the namespace as a missing namespace', async () => {
  health.monitor(() => Promise.reject(new NamespaceNotFoundError('games')), hasWork);
  await vi.advanceTimersByTimeAsync(11_000);
  expect(health.problem).toContain('cannot read namespace games: its database is unavailable, or');
});

describe('at rest', () => {
  test('checks every 90 s, and within 5 s once there is work', async () => {
    const check = vi.fn(async () => undefined);
    let need: TemporalNeed = 'none';
    health.monitor(check, () => need);
    await vi.advanceTimersByTimeAsync(3_600_000);
    expect(check).toHaveBeenCalledTimes(40);
    need = 'work';
    await vi.advanceTimersByTimeAsync(15_000);
    expect(check).toHaveBeenCalledTimes(43);
  });

  test('confirms a failure after 5 s, and notices the recovery as soon', async () => {
    let isDown = false;
    const check = () => (isDown ? Promise.reject(new Error('refused')) : Promise.resolve());
    health.monitor(check, () => 'none');
    await vi.advanceTimersByTimeAsync(5_000);
    isDown = true;
    await vi.advanceTimersByTimeAsync(95_000);
    expect([health.problem, health.unavailableForMs]).toEqual(['Temporal is unavailable: refused', 5_000]);
    isDown = false;
    await vi.advanceTimersByTimeAsync(5_000);
    expect(health.problem).toBeUndefined();
  });
});

describe('while something is waiting', () => {
  test('writes every 90 s, and reads every 5 s', async () => {
    const check = vi.fn<PeriodicCheck>(async () => undefined);
    health.monitor(check, () => 'waiting');
    await vi.advanceTimersByTimeAsync(3_600_000);
    expect(check).toHaveBeenCalledTimes(720);
    expect(check.mock.calls.filter(([, { writes }]) => writes)).toHaveLength(40);
  });

  test.each<TemporalNeed>(['waiting', 'work'])('notices an unreachable server within 5 s: %s', async (need) => {
    let isDown = false;
    health.monitor(
      () => (isDown ? Promise.reject(new Error('refused')) : Promise.resolve()),
      () => need,
    );
    await vi.advanceTimersByTimeAsync(20_000);
    isDown = true;
    await vi.advanceTimersByTimeAsync(10_000);
    expect([health.problem, health.unavailableForMs]).toEqual(['Temporal is unavailable: refused', 5_000]);
  });

  test('notices a full database within 5 s of new work, and takes no read for a recovery', async () => {
    let need: TemporalNeed = 'waiting';
    let isFull = false;
    const check: PeriodicCheck = async (_onAnswer, { writes }) => {
      if (writes && isFull) throw new DatabaseError('no writes', undefined);
    };
    health.monitor(check, () => need);
    await vi.advanceTimersByTimeAsync(20_000);
    [isFull, need] = [true, 'work'];
    await vi.advanceTimersByTimeAsync(5_000);
    need = 'waiting';
    await vi.advanceTimersByTimeAsync(30_000);
    expect([health.problem, health.unavailableForMs]).toEqual(['no writes', 30_000]);
  });
});

test.each([
  ['Database', new DatabaseError('user temporal at db.internal', undefined)],
  ['OtherCluster', new OtherClusterError('kube-system 1234')],
  [undefined, unavailable()],
])('the cause %s follows from the type of the error', async (cause, error) => {
  health.monitor(() => Promise.reject(error), hasWork);
  await vi.advanceTimersByTimeAsync(10_000);
  expect([health.cause, health.problem]).toEqual([cause, error.message]);
});
