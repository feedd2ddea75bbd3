import { expect, test, vi } from 'vitest';
import { WORKFLOW_QUEUE } from '../../workflows/queues.ts';
import type { Feature } from '../feature.ts';
import { buildWorkerOptions, type TaskWorkersOptions } from './task-workers.ts';
import { WorkflowTaskSlots } from './workflow-task-slots.ts';

test('creates one worker per task queue, with the activities and sinks of every feature that names it', () => {
  const fn = async (): Promise<void> => undefined;
  const listQueues: Feature['workers'] = () => [
    { taskQueue: WORKFLOW_QUEUE, activities: { first: fn }, sinks: { waves: { interrupt: { fn } } } },
    { taskQueue: 'own', activities: { measure: fn }, maxHeartbeatThrottleInterval: '5 seconds' },
    { taskQueue: WORKFLOW_QUEUE, activities: { second: fn } },
  ];
  const options = {
    temporal: { client: {} },
    workflowBundle: { codePath: 'bundle.js' },
    config: { identity: 'me' },
    ports: {},
    listQueues,
  };
  const workers = buildWorkerOptions(options as TaskWorkersOptions, undefined as never);
  expect(workers.map(({ activities = {}, sinks = {} }) => [Object.keys(activities), Object.keys(sinks)])).toEqual([
    [
      ['tell', 'sendAllowance', 'first', 'second'],
      ['signals', 'runs', 'waves'],
    ],
    [['measure'], []],
  ]);
  expect(workers).toMatchObject([
    { identity: 'me', workflowBundle: { codePath: 'bundle.js' }, maxHeartbeatThrottleInterval: '2 seconds' },
    { identity: 'me', taskQueue: 'own', maxHeartbeatThrottleInterval: '5 seconds' },
  ]);
});

test('the workflow worker limits its concurrent replays, and collects no stack trace for each promise', () => {
  const listQueues: Feature['workers'] = () => [];
  const options = { temporal: { client: {} }, config: {}, ports: {}, listQueues };
  const [worker] = buildWorkerOptions(options as TaskWorkersOptions, undefined as never);
  expect(worker).toMatchObject({ tuner: { workflowTaskSlotSupplier: expect.any(WorkflowTaskSlots) } });
  expect(worker?.enableStackTraceQueries).toBe(false);
});

test("an activity counts as its namespace's work, and is refused there if that is not served", async () => {
  const ports = { turns: { load: { noteWork: vi.fn() } }, served: { has: () => false } };
  const options = { temporal: { client: {} }, config: {}, ports, listQueues: () => [] };
  const [worker] = buildWorkerOptions(options as never, undefined as never);
  const info = { workflowExecution: { workflowId: 'gamedeployment/team/lobby' }, attempt: 1 };
  const inbound = worker!.interceptors!.activity!.flatMap((create) => create({ info } as never).inbound ?? []);
  expect(ports.turns.load.noteWork).toHaveBeenCalledWith('gamedeployment/team/lobby');
  await expect(inbound[0]!.execute!({ args: [], headers: {} }, vi.fn())).rejects.toThrow('does not serve');
});
