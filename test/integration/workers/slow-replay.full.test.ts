/** Checks against a real Temporal server that a restarted worker wastes few replays when it is short of CPU. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Worker } from '@temporalio/worker';
import pLimit from 'p-limit';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { buildWorkerOptions, type TaskWorkersOptions } from '../../../workers/temporal/task-workers.ts';
import { eventually } from '../../support/eventually.ts';
import { startTemporal, type TemporalServer } from '../../support/temporal.ts';
import { STEP_COUNT } from './slow-replay.ts';

const TASK_QUEUE = 'slow-replay';
const WORKFLOW_COUNT = 16;
/** One replay takes 1.5 s, so even the ten that a new worker starts with exceed the timeout of 10 s. */
const STEP_MS = 1_500 / STEP_COUNT;

let server: TemporalServer;
beforeAll(async () => {
  server = await startTemporal();
});
afterAll(() => server?.stop());

/** A worker with the controller's slots. A workflow task waits for its sinks, so `use` stands for the CPU that it needs. */
function createWorker(use: (step: number) => unknown) {
  const options = { temporal: { client: {} }, config: {}, listQueues: () => [] };
  return Worker.create({
    connection: server.native,
    taskQueue: TASK_QUEUE,
    workflowsPath: new URL('./slow-replay.ts', import.meta.url).pathname,
    tuner: buildWorkerOptions(options as unknown as TaskWorkersOptions, undefined as never)[0]?.tuner,
    sinks: { cpu: { use: { fn: async (_info, step: number) => void (await use(step)), callDuringReplay: true } } },
  });
}

test('completes workflows whose replays together take longer than the workflow task timeout', async () => {
  const handles = await Promise.all(
    Array.from({ length: WORKFLOW_COUNT }, (_, index) =>
      server.client.workflow.start('slowReplay', { workflowId: `slow-${index}`, taskQueue: TASK_QUEUE }),
    ),
  );
  let waiting = 0;
  const first = await createWorker((step) => step === STEP_COUNT && waiting++);
  await first.runUntil(eventually('all have their history', async () => waiting >= WORKFLOW_COUNT));
  await Promise.all(handles.map((handle) => handle.signal('finish')));

  const cpu = pLimit(1);
  let replays = 0;
  const restarted = await createWorker((step) => {
    if (step === 1) replays++;
    return cpu(() => sleep(STEP_MS));
  });
  const results = await restarted.runUntil(Promise.all(handles.map((handle) => handle.result())));

  expect(results).toEqual(Array(WORKFLOW_COUNT).fill('finished'));
  // A worker without a limit also completes this few workflows, but only after about five replays of each.
  expect(replays).toBeLessThan(3 * WORKFLOW_COUNT);
  const histories = await Promise.all(handles.map((handle) => handle.fetchHistory()));
  const timedOut = histories
    .flatMap(({ events }) => events ?? [])
    .filter((event) => event.workflowTaskTimedOutEventAttributes?.startedEventId?.toNumber());
  expect(timedOut, 'the first replays must be too many, or the test proves nothing').not.toEqual([]);
});
