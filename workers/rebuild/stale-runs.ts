/** Connects the workflow worker to the checks for runs that refuse their tasks, or whose latest tasks Temporal has lost. */
import type { InjectedSinks } from '@temporalio/worker';
import type { RunSinks } from '../../workflows/interceptors.ts';
import { GRPC, grpcErrorOf } from '../temporal/errors.ts';
import { formatTemporalError } from '../temporal/format-error.ts';
import { readNewestFirst } from './history.ts';
import { findTask, type LostTaskPorts, LostTasks } from './lost-tasks.ts';
import { type RebuildPorts, type Run, replaceRun } from './replace-run.ts';
import { replaceSlowRun } from './slow-runs.ts';

/** One slow replay may be due to a freeze, or to too many at once. A second within this time would not be the last. */
const SLOW_REPLAYS_MS = 60_000;

export function watchForStaleRuns(
  ports: RebuildPorts,
  cacheSize: number,
): { sinks: InjectedSinks<RunSinks>; onTask(): void } {
  const onError = (error: unknown): void =>
    ports.log.warn({ problem: formatTemporalError(error) }, 'failed to check or replace a stale workflow run');
  const find: LostTaskPorts['find'] = ({ workflowId, runId, ...task }) =>
    findTask(readNewestFirst(ports.temporal, { workflowId, runId }), task).catch((error: unknown) => {
      if (grpcErrorOf(error)?.code === GRPC.notFound) return 'gone';
      throw error;
    });
  const cause = "has lost events, as after a restore of Temporal's database";
  const tasks = new LostTasks({ find, replace: (run) => replaceRun(ports, run, cause), onError }, cacheSize);
  const slowRuns = new Set<string>();
  const onSlowReplay = (run: Run): void => {
    if (slowRuns.has(run.runId)) replaceSlowRun(ports, run).catch(onError);
    slowRuns.add(run.runId);
    setTimeout(() => slowRuns.delete(run.runId), SLOW_REPLAYS_MS).unref();
  };
  // These return at once, because the workflow task waits for its sinks.
  const runs: InjectedSinks<RunSinks>['runs'] = {
    mustBeReplaced: { fn: (run, why) => void replaceRun(ports, run, why).catch(onError), callDuringReplay: true },
    gaveUpReplay: { fn: onSlowReplay, callDuringReplay: true },
    tookTask: {
      fn: ({ workflowId, runId, historyLength: eventId }, atMs) => tasks.record({ workflowId, runId, eventId, atMs }),
    },
  };
  return { sinks: { runs }, onTask: () => void tasks.onTask() };
}
