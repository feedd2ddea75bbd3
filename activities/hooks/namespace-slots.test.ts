import { expect, it } from 'vitest';
import type { HookAttemptResult } from './measure-run.ts';
import { NamespaceSlots } from './namespace-slots.ts';

const POLL_AGAIN: HookAttemptResult = { state: 'waiting', againInMs: 1, message: 'polling' };

/** Starts attempts that hold their slot until the test ends them. */
function start(slots: NamespaceSlots, namespace: string, count: number) {
  const held: PromiseWithResolvers<HookAttemptResult>[] = [];
  const results = Array.from({ length: count }, () =>
    slots.run(namespace, () => {
      const attempt = Promise.withResolvers<HookAttemptResult>();
      held.push(attempt);
      return attempt.promise;
    }),
  );
  return { held, results };
}

it.each([
  [625, [500, 100, 20, 4]],
  [10, [8, 1, 1]],
  [2, [1, 1]],
  [1, [1]],
])('of %i slots, greedy namespaces get %j', (count, want) => {
  const slots = new NamespaceSlots(count, () => 0);
  expect(want.map((_, index) => start(slots, `team-${index}`, 1000).held.length)).toEqual(want);
});

it('frees a slot when an attempt returns or throws', async () => {
  const slots = new NamespaceSlots(10, () => 0);
  const { held, results } = start(slots, 'games', 8);
  held[0]?.resolve(POLL_AGAIN);
  held[1]?.reject(new Error('canceled'));
  await Promise.allSettled(results.slice(0, 2));
  expect(start(slots, 'games', 5).held).toHaveLength(2);
});

it('spaces the retries of waiting runs, and returns a poll behind them only while they wait', async () => {
  let nowMs = 1_000_000;
  const slots = new NamespaceSlots(10, () => nowMs);
  const { held, results } = start(slots, 'games', 11);
  const message = 'namespace games is using its share of --hook-slots';
  expect(await Promise.all(results.slice(8))).toEqual(
    [1000, 1020, 1040].map((againInMs) => ({ state: 'waiting', againInMs, message })),
  );
  held[0]?.resolve(POLL_AGAIN);
  expect(await results[0]).toEqual({ ...POLL_AGAIN, againInMs: 2040 });
  nowMs += 2040;
  held[1]?.resolve(POLL_AGAIN);
  expect(await results[1]).toEqual(POLL_AGAIN);
});

it('forgets the namespaces whose runs have waited and never polled again', async () => {
  let nowMs = 0;
  const slots = new NamespaceSlots(1, () => nowMs);
  for (let index = 0; index < 10; index++, nowMs += 60_000) {
    const { held, results } = start(slots, `team-${index}`, 2);
    held[0]?.reject(new Error('canceled'));
    await Promise.allSettled(results);
  }
  expect(slots.deferredNamespaces).toBe(1);
});
