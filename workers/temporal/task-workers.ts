/** The Temporal workers of this process. Each task queue has one, with its own slots and shutdown grace time. */
import { AsyncCompletionClient } from '@temporalio/client';
import { type InjectedSinks, type NativeConnection, Worker, type WorkerOptions } from '@temporalio/worker';
import { CheckpointedActivities } from '../../activities/checkpointed.ts';
import { createHookActivities } from '../../activities/hooks/activities.ts';
import type { HookPorts } from '../../activities/hooks/measure-run.ts';
import { createPodActivities } from '../../activities/pods/activities.ts';
import type { RecorderPorts } from '../../activities/ports.ts';
import { createRolloutActivities, type RolloutPorts } from '../../activities/rollout/activities.ts';
import { createSignalActivities, type WorkflowSignaler } from '../../activities/signal-workflow.ts';
import { createBookkeepingActivities, createWaveActivities } from '../../activities/workload/activities.ts';
import { HOOK_QUEUE, MOVE_QUEUE, OBSERVE_QUEUE, WORKFLOW_QUEUE } from '../../workflows/queues.ts';
import type { WaveSinks } from '../../workflows/workload/waves.ts';
import type { ControllerConfig } from '../config.ts';
import type { Feature } from '../feature.ts';
import { createSignalSinks } from './signal-sinks.ts';

export interface TaskWorkersOptions {
  connection: NativeConnection;
  namespace: string;
  bundlePath: string;
  config: Pick<ControllerConfig, 'identity' | 'slots' | 'cachedWorkflows'>;
  ports: RolloutPorts & RecorderPorts & HookPorts & { messenger: WorkflowSignaler };
  features: readonly Pick<Feature, 'worker'>[];
}

export interface TaskWorkers {
  /** Resolves with the error if a worker stops unexpectedly. */
  failed: Promise<Error>;
  areRunning(): boolean;
  /** Cancels waiting activities immediately and lets in-flight writes finish. */
  stop(): Promise<void>;
}

/** Time for a wave of writes to finish at shutdown. An unfinished wave is retried on another worker. */
const WRITE_GRACE_TIME = '10 seconds';
const SHUTDOWN_FORCE_TIME = '15 seconds';

/** @throws if a worker cannot be created. */
export async function startTaskWorkers(options: TaskWorkersOptions): Promise<TaskWorkers> {
  const { connection, namespace, config, ports } = options;
  const completion = new AsyncCompletionClient({ connection, namespace, identity: config.identity });
  const checkpointed = new CheckpointedActivities(completion, ports.log);
  const workers = await Promise.all(buildWorkerOptions(options, checkpointed).map((each) => Worker.create(each)));
  const runs = workers.map((worker) => worker.run());
  const failed = new Promise<Error>((resolve) => {
    for (const run of runs)
      run.catch((error: unknown) => resolve(error instanceof Error ? error : new Error(String(error))));
  });
  return {
    failed,
    areRunning: () => workers.every((worker) => worker.getState() === 'RUNNING'),
    async stop() {
      for (const worker of workers) if (worker.getState() === 'RUNNING') worker.shutdown();
      await Promise.allSettled([...runs, checkpointed.stop()]);
    },
  };
}

function buildWorkerOptions(
  { connection, namespace, bundlePath, config, ports, features }: TaskWorkersOptions,
  checkpointed: CheckpointedActivities,
): WorkerOptions[] {
  const { identity, slots, cachedWorkflows } = config;
  // Cancellation is delivered in heartbeat responses, so the throttle must be well below the 10 s heartbeat timeout.
  const shared = {
    connection,
    namespace,
    identity,
    maxHeartbeatThrottleInterval: '2 seconds',
    shutdownForceTime: SHUTDOWN_FORCE_TIME,
  } as const;
  const { startRollout, ...rollouts } = createRolloutActivities(ports);
  const { observe, lookNow, ...moves } = createPodActivities(ports);
  const bookkeeping = createBookkeepingActivities(ports);
  const { report, recordRevision } = bookkeeping;
  const { tell } = createSignalActivities(ports);
  const { closeRollout, storeAllowance } = rollouts;
  const localActivities = { report, recordRevision, lookNow, tell, closeRollout, storeAllowance };
  return [
    {
      ...shared,
      taskQueue: WORKFLOW_QUEUE,
      workflowBundle: { codePath: bundlePath },
      // Local activities must be registered on the workflow worker (docs/adr/0018).
      activities: { startRollout, ...createWaveActivities(ports, checkpointed), ...localActivities },
      sinks: { ...createSignalSinks(ports), ...createWaveSinks(checkpointed) },
      maxCachedWorkflows: cachedWorkflows,
      // Short enough for a quick failover after a crash, but longer than the queueing delay when hundreds of workloads
      // update at once. A task that times out of the sticky queue costs a replay.
      stickyQueueScheduleToStartTimeout: '5 seconds',
      // A rollout's first task is never sticky. With the default of 0.2, those tasks pile up in a bulk edit.
      nonStickyToStickyPollRatio: 0.5,
    },
    {
      ...shared,
      taskQueue: OBSERVE_QUEUE,
      activities: { observe },
      maxConcurrentActivityTaskExecutions: slots.observe,
    },
    {
      ...shared,
      taskQueue: MOVE_QUEUE,
      activities: { ...moves, ...rollouts, ...bookkeeping },
      maxConcurrentActivityTaskExecutions: slots.move,
      shutdownGraceTime: WRITE_GRACE_TIME,
    },
    {
      ...shared,
      taskQueue: HOOK_QUEUE,
      activities: createHookActivities(ports, slots.hooks),
      maxConcurrentActivityTaskExecutions: slots.hooks,
      // Hundreds of hooks heartbeat at once, and each heartbeat is a database write in Temporal. Measurements lost in a
      // crash are repeated.
      maxHeartbeatThrottleInterval: '5 seconds',
    },
    ...features.map(({ worker }) => ({ ...shared, ...worker })),
  ];
}

const createWaveSinks = (checkpointed: CheckpointedActivities): InjectedSinks<WaveSinks> => ({
  waves: { interrupt: { fn: ({ runId }) => checkpointed.interrupt(runId) } },
});
