import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { WorkflowTaskSlots } from './workflow-task-slots.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const slotInfo = (isSticky: boolean) => ({ type: 'workflow', workflowType: 'workload', isSticky }) as const;

/** The pollers of one queue, which ask for more slots than there are. */
function startPolling(queue: 'normal' | 'sticky', slots = new WorkflowTaskSlots()) {
  const polls: object[] = [];
  const context = { isSticky: queue === 'sticky' } as never;
  for (let count = 0; count < 400; count++)
    void slots.reserveSlot(context, new AbortController().signal).then((permit) => polls.push(permit));
  const countPolls = async () => {
    await vi.advanceTimersByTimeAsync(0);
    return polls.length;
  };
  /** Every open poll gets a task. */
  const deliver = async (kind: 'replay' | 'cachedTask') => {
    const permits = polls.splice(0, await countPolls());
    for (const permit of permits) slots.markSlotUsed({ permit, slotInfo: slotInfo(kind === 'cachedTask') });
    return permits;
  };
  /** Every open poll gets a task that takes `ms`, or ends empty after that time. Returns the next number of polls. */
  const runRound = async (ms: number, kind: 'replay' | 'cachedTask' | 'empty' = 'replay') => {
    const permits = kind === 'empty' ? polls.splice(0, await countPolls()) : await deliver(kind);
    await vi.advanceTimersByTimeAsync(ms);
    for (const permit of permits) slots.releaseSlot({ permit });
    return await countPolls();
  };
  return { slots, countPolls, deliver, runRound };
}

test('takes more replays at once while they are quick, up to 100', async () => {
  const { countPolls, runRound } = startPolling('normal');
  const counts = [await countPolls()];
  for (let round = 0; round < 5; round++) counts.push(await runRound(100));
  expect(counts).toEqual([10, 20, 40, 80, 100, 100]);
});

test.each(['normal', 'sticky'] as const)(
  'takes fewer replays from the %s queue the slower they are, and recovers',
  async (queue) => {
    const { runRound } = startPolling(queue);
    const counts = [];
    for (const ms of [8_000, 20_000, 20_000, 100, 100]) counts.push(await runRound(ms));
    expect(counts).toEqual([5, 1, 1, 2, 4]);
  },
);

test('keeps its limit after replays that were neither quick nor slow, empty polls and tasks of cached workflows', async () => {
  const { runRound } = startPolling('normal');
  const counts = [await runRound(4_000), await runRound(7_999), await runRound(60_000, 'empty')];
  counts.push(await runRound(100, 'cachedTask'), await runRound(20_000, 'cachedTask'));
  expect(counts).toEqual([10, 10, 10, 10, 10]);
});

test('gives all other slots to the tasks of cached workflows while replays fill the limit', async () => {
  const normal = startPolling('normal');
  const replays = await normal.deliver('replay');
  const sticky = startPolling('sticky', normal.slots);
  let cachedTasks = 0;
  for (let round = 0; round < 100; round++) cachedTasks += (await sticky.deliver('cachedTask')).length;
  expect([replays.length, cachedTasks]).toEqual([10, 90]);
});

test('polls the normal queue while polls of the empty sticky queue fill the limit', async () => {
  const sticky = startPolling('sticky');
  const normal = startPolling('normal', sticky.slots);
  expect([await sticky.countPolls(), await normal.countPolls()]).toEqual([10, 1]);
});

test('rejects a waiting request when the worker shuts down', async () => {
  const { slots } = startPolling('normal');
  const shutdown = new AbortController();
  const reserved = slots.reserveSlot({ isSticky: false } as never, shutdown.signal);
  shutdown.abort(new Error('shutting down'));
  await expect(reserved).rejects.toThrow('shutting down');
});
