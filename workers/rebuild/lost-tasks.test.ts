import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { listNewestFirst } from '../../test/support/history-events.ts';
import { findTask, LostTasks } from './lost-tasks.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** A worker that has run one task of each of 40 runs. The database has lost those from `lostFrom` on. */
async function worker(lostFrom: number) {
  const seen = { reads: 0, replaced: [] as number[], errors: 0, isDown: false };
  const tasks = new LostTasks(
    {
      async find({ atMs }) {
        if (seen.isDown) throw new Error('unavailable');
        seen.reads += 1;
        return atMs < lostFrom ? 'stored' : atMs === 39 ? 'gone' : 'lost';
      },
      replace: async ({ runId }) => void seen.replaced.push(Number(runId)),
      onError: () => void seen.errors++,
    },
    100,
  );
  for (let atMs = 0; atMs < 40; atMs++) {
    await tasks.onTask();
    tasks.record({ workflowId: 'w', runId: `${atMs}`, eventId: 3, atMs });
  }
  vi.advanceTimersByTime(2_000);
  return { tasks, seen };
}

test('a pause costs one read, and further tasks none', async () => {
  const { tasks, seen } = await worker(40);
  for (let count = 0; count < 3; count++) await tasks.onTask();
  expect(seen).toMatchObject({ reads: 1, replaced: [] });
});

test('replaces every run that has lost a task, even if the first check fails and the run goes on', async () => {
  const { tasks, seen } = await worker(35);
  seen.isDown = true;
  await tasks.onTask();
  tasks.record({ workflowId: 'w', runId: '38', eventId: 9, atMs: 0 });
  seen.isDown = false;
  await tasks.onTask();
  expect(seen.errors).toBe(1);
  expect(seen.replaced.sort()).toEqual([35, 36, 37, 38]);
});

test.each([
  ['is in the history', 'completed@1000 signal@10000 started@10000 completed@11000 signal@50000', 'stored'],
  ['is beyond its end', 'completed@1000', 'lost'],
  ['has been replaced by a later one', 'completed@1000 signal@10000 started@50000', 'lost'],
  ['was a retry that failed too', 'timedOut@9000 signal@50000 started@50000', 'unknown'],
])('judges a task that %s', async (_, history, expected) => {
  const events = listNewestFirst(history);
  expect(await findTask(events, { eventId: 3, atMs: 10_000 })).toBe(expected);
});
