/** The Temporal workers of this process. Each task queue has one, with its own slots and shutdown grace time. */

import { AsyncCompletionClient, type Client } from '@temporalio/client';
import {
  type ActivityInterceptorsFactory,
  type NativeConnection,
  Worker,
  type WorkerOptions,
  type WorkflowBundleOption,
} from '@temporalio/worker';
import { CheckpointedActivities } from '../../activities/checkpointed.ts';
import type { RecorderPorts } from '../../activities/ports.ts';
import { createSignalActivities, type WorkflowSignaler } from '../../activities/signal-workflow.ts';
import { WORKFLOW_QUEUE } from '../../workflows/queues.ts';
import type { ControllerConfig } from '../config.ts';
import type { Feature, Temporal } from '../feature.ts';
import { refuseUnservedActivities } from '../namespaces/workflows.ts';
import { watchForStaleRuns } from '../rebuild/stale-runs.ts';
import { createSignalSinks } from './signal-sinks.ts';
import { WorkflowTaskSlots } from './workflow-task-slots.ts';

export interface TaskWorkersOptions {
  temporal: Temporal;
  connection: NativeConnection;
  workflowBundle: WorkflowBundleOption;
  config: Pick<ControllerConfig, 'identity' | 'cachedWorkflows'>;
  ports: RecorderPorts;
  listQueues: Feature['workers'];
}

export interface TaskWorkers {
  /** Resolves with the error if a worker stops unexpectedly. */
  failed: Promise<Error>;
  /** True if the workers poll, or are ready to. */
  areUsable(): boolean;
  poll(): void;
  /** Drains the workers like `stop`, and creates others for the next `poll`, because a worker runs only once. */
  standBy(): void;
  /**
   * Continues with new workers on `connection`. The SDK can give a worker another connection, but its polls would keep
   * hanging on the old one. Resolves once the old workers have stopped, which may take as long as those polls.
   */
  moveTo(connection: NativeConnection): Promise<void>;
  /** Gives the same workers another connection, so their activities go on. Open polls end on the previous one. */
  switchTo(connection: NativeConnection): Promise<void>;
  /** Cancels waiting activities immediately and lets in-flight writes finish. */
  stop(): Promise<void>;
}

const SHUTDOWN_FORCE_TIME = '15 seconds';
/** What the SDK uses without a tuner. */
const DEFAULT_SLOTS = { type: 'fixed-size', numSlots: 100 } as const;

/** The workers take no task until `poll`. @throws if a worker cannot be created. */
export async function createTaskWorkers(initial: TaskWorkersOptions): Promise<TaskWorkers> {
  let options = initial;
  const failure = Promise.withResolvers<Error>();
  const fail = (error: unknown): void => failure.resolve(error instanceof Error ? error : new Error(String(error)));
  let group = await createGroup(options, fail);
  let isStopped = false;
  let steps = Promise.resolve();
  const enqueue = (step: () => Promise<void> | void): void => {
    steps = steps.then(() => (isStopped ? undefined : step())).catch(fail);
  };
  return {
    failed: failure.promise,
    areUsable: () => group.areUsable(),
    poll: () => enqueue(() => group.poll()),
    standBy: () =>
      enqueue(async () => {
        await group.stop();
        group = await createGroup(options, fail);
      }),
    moveTo: (connection) =>
      new Promise((resolve) =>
        enqueue(async () => {
          const previous = group;
          options = { ...options, connection };
          group = await createGroup(options, fail);
          if (previous.hasPolled()) group.poll();
          resolve(previous.abandon());
        }),
      ),
    async switchTo(connection) {
      enqueue(() => {
        options = { ...options, connection };
        group.switchTo(connection);
      });
      await steps;
    },
    async stop() {
      isStopped = true;
      await steps;
      await group.stop();
    },
  };
}

interface Group extends Pick<TaskWorkers, 'areUsable' | 'poll' | 'stop'> {
  hasPolled(): boolean;
  switchTo(connection: NativeConnection): void;
  /** Like `stop`, but it is no failure if the workers cannot drain. */
  abandon(): Promise<void>;
}

async function createGroup(options: TaskWorkersOptions, onFailure: (error: unknown) => void): Promise<Group> {
  const { temporal, connection, config, ports } = options;
  const { namespace } = temporal;
  const completionOver = (connection: NativeConnection): AsyncCompletionClient =>
    new AsyncCompletionClient({ connection, namespace, identity: config.identity });
  let completion = completionOver(connection);
  const checkpointed = new CheckpointedActivities(
    {
      heartbeat: (taskToken, details) => completion.heartbeat(taskToken, details),
      complete: (taskToken, result) => completion.complete(taskToken, result),
      withDeadline: (deadline, call) => completion.withDeadline(deadline, call),
    },
    ports.log,
  );
  const workers = await Promise.all(buildWorkerOptions(options, checkpointed).map((each) => Worker.create(each)));
  let runs: Promise<void>[] | undefined;
  let isAbandoned = false;
  const stop = async (): Promise<void> => {
    // Only the end of a run releases a worker, but even the shortest run could take a task. So a standby's workers stay.
    if (runs === undefined) return;
    for (const worker of workers) if (worker.getState() === 'RUNNING') worker.shutdown();
    await Promise.allSettled([...runs, checkpointed.stop()]);
  };
  return {
    areUsable: () => workers.every((worker) => ['INITIALIZED', 'RUNNING'].includes(worker.getState())),
    poll() {
      runs ??= workers.map((worker) => worker.run().catch((error) => (isAbandoned ? undefined : onFailure(error))));
    },
    hasPolled: () => runs !== undefined,
    switchTo(next) {
      completion = completionOver(next);
      for (const worker of workers) worker.connection = next;
    },
    stop,
    abandon() {
      isAbandoned = true;
      return stop();
    },
  };
}

export function buildWorkerOptions(
  { temporal, connection, workflowBundle, config, ports, listQueues }: TaskWorkersOptions,
  checkpointed: CheckpointedActivities,
): WorkerOptions[] {
  // Cancellation is delivered in heartbeat responses, so the throttle must be well below the 10 s heartbeat timeout.
  const shared = {
    connection,
    namespace: temporal.namespace,
    identity: config.identity,
    maxHeartbeatThrottleInterval: '2 seconds',
    shutdownForceTime: SHUTDOWN_FORCE_TIME,
    // Temporal serves the oldest poll first, so with the default of 10 one replica would get ten tasks in a row. An idle
    // poll also costs a request every minute.
    activityTaskPollerBehavior: { type: 'simple-maximum', maximum: 4 },
    interceptors: { activity: [noteWorkIn(ports), ...(ports.served ? [refuseUnservedActivities(ports.served)] : [])] },
  } satisfies Partial<WorkerOptions>;
  const staleRuns = watchForStaleRuns({ ...ports, temporal: temporal.client }, config.cachedWorkflows);
  const workflows: WorkerOptions = {
    taskQueue: WORKFLOW_QUEUE,
    workflowBundle,
    activities: createSignalActivities({ ...ports, messenger: createSignalSender(temporal.client) }),
    sinks: { ...createSignalSinks(ports), ...staleRuns.sinks },
    maxCachedWorkflows: config.cachedWorkflows,
    // A stack trace for each promise takes half the CPU time of a workflow task. Without them, "Call Stack" in the Temporal
    // UI fails; the workflow's current details show what it waits for.
    enableStackTraceQueries: false,
    // Short enough for a quick failover after a crash, but longer than the queueing delay when hundreds of workloads
    // update at once. A task that times out of the sticky queue costs a replay.
    stickyQueueScheduleToStartTimeout: '5 seconds',
    // A rollout's first task is never sticky. With the default of 0.2, those tasks pile up in a bulk edit.
    nonStickyToStickyPollRatio: 0.5,
    tuner: {
      workflowTaskSlotSupplier: new WorkflowTaskSlots(staleRuns.onTask),
      activityTaskSlotSupplier: DEFAULT_SLOTS,
      localActivityTaskSlotSupplier: DEFAULT_SLOTS,
      nexusTaskSlotSupplier: DEFAULT_SLOTS,
    },
  };
  const byQueue = new Map<string, WorkerOptions>();
  for (const queue of [workflows, ...listQueues({ ...temporal, checkpointed })]) {
    const known = byQueue.get(queue.taskQueue);
    const activities = { ...known?.activities, ...queue.activities };
    const sinks = { ...known?.sinks, ...queue.sinks };
    byQueue.set(queue.taskQueue, { ...shared, ...known, ...queue, activities, sinks });
  }
  return [...byQueue.values()];
}

/** Every kind of work runs activities, local or regular, so larger namespaces give way to all kinds. */
const noteWorkIn =
  ({ turns }: RecorderPorts): ActivityInterceptorsFactory =>
  ({ info: { workflowExecution, attempt } }) => {
    // A retry is how a hook polls on.
    if (workflowExecution?.workflowId.includes('/') && attempt === 1)
      turns?.load.noteWork(workflowExecution.workflowId);
    return {};
  };

/** Sends signals with the Temporal client, for the activity that signals another workflow (`tell`). */
export const createSignalSender = ({ workflow }: Pick<Client, 'workflow'>): WorkflowSignaler => ({
  signal: ({ workflowId, signal: name, message }, signal) =>
    workflow.withAbortSignal(signal, () => workflow.getHandle(workflowId).signal(name, message)),
});
