import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { CheckpointedActivities, type CheckpointedAttempt } from './checkpointed.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** Starts an activity that returns when it is aborted. The test answers each of its heartbeats. */
function start() {
  const heartbeats: (PromiseWithResolvers<void> & { details: unknown })[] = [];
  const results: unknown[] = [];
  const deadlinesMs: number[] = [];
  const activities = new CheckpointedActivities(
    {
      heartbeat: (_, details) => {
        heartbeats.push({ ...Promise.withResolvers<void>(), details });
        return heartbeats.at(-1)!.promise;
      },
      complete: async (_, result) => void results.push(result),
      withDeadline: (deadline, call) => {
        deadlinesMs.push(deadline - Date.now());
        return call();
      },
    },
    { info: () => undefined, warn: () => undefined },
  );
  let attempt!: CheckpointedAttempt<string>;
  activities.start<string>(new Uint8Array(), 'run', (started) => {
    attempt = started;
    return new Promise((resolve) => started.signal.addEventListener('abort', () => resolve('result')));
  });
  return { activities, attempt, heartbeats, results, deadlinesMs };
}

it('confirms a checkpoint only when Temporal has stored it', async () => {
  const { attempt, heartbeats } = start();
  const onSaved = vi.fn();
  void attempt.save('wave 1').then(onSaved);
  await vi.advanceTimersByTimeAsync(100);
  expect([heartbeats[0]?.details, onSaved.mock.calls]).toEqual(['wave 1', []]);
  heartbeats[0]?.resolve();
  await vi.advanceTimersByTimeAsync(0);
  expect(onSaved).toHaveBeenCalled();
});

it('repeats the latest checkpoint, and never sends two heartbeats at once', async () => {
  const { attempt, heartbeats } = start();
  void attempt.save('wave 1');
  await vi.advanceTimersByTimeAsync(0);
  heartbeats[0]?.resolve();
  await vi.advanceTimersByTimeAsync(4_000);
  void attempt.save('wave 2');
  await vi.advanceTimersByTimeAsync(100);
  expect(heartbeats.map(({ details }) => details)).toEqual(['wave 1', 'wave 1']);
  heartbeats[1]?.resolve();
  await vi.advanceTimersByTimeAsync(0);
  expect(heartbeats.map(({ details }) => details)).toEqual(['wave 1', 'wave 1', 'wave 2']);
});

it('queues no heartbeat behind a slow one, so a checkpoint waits for only that one', async () => {
  const { attempt, heartbeats } = start();
  for (let count = 0; count < 3; count++) {
    attempt.heartbeat();
    await vi.advanceTimersByTimeAsync(1_900);
  }
  const saved = attempt.save('wave 1');
  heartbeats[0]?.resolve();
  await vi.advanceTimersByTimeAsync(0);
  attempt.heartbeat();
  heartbeats[1]?.resolve();
  await saved;
  await vi.advanceTimersByTimeAsync(3_999);
  expect(heartbeats.map(({ details }) => details)).toEqual([undefined, 'wave 1']);
  await vi.advanceTimersByTimeAsync(1);
  expect(heartbeats).toHaveLength(3);
});

it('gives a heartbeat the rest of the heartbeat timeout, and the result longer', async () => {
  const { activities, deadlinesMs } = start();
  await vi.advanceTimersByTimeAsync(4_000);
  await activities.stop();
  expect(deadlinesMs).toEqual([6_000, 7_000]);
});

it('ends the activity if a heartbeat fails, sends its result and stops heartbeating', async () => {
  const { attempt, heartbeats, results } = start();
  const saved = attempt.save('wave 1');
  await vi.advanceTimersByTimeAsync(0);
  heartbeats[0]?.reject(new Error('canceled'));
  await expect(saved).rejects.toThrow('aborted');
  await vi.advanceTimersByTimeAsync(60_000);
  expect([heartbeats.length, results]).toEqual([1, ['result']]);
});

it('interrupts only the activity of the given workflow run', () => {
  const { activities, attempt } = start();
  activities.interrupt('other');
  expect(attempt.signal.aborted).toBe(false);
  activities.interrupt('run');
  expect(attempt.signal.aborted).toBe(true);
});

it('sends the results before it stops', async () => {
  const { activities, results } = start();
  await activities.stop();
  expect(results).toEqual(['result']);
});
