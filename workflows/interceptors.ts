/** Lets the worker find runs that must be rebuilt (docs/adr/0051). No part adds an event to a history. */

import {
  proxySinks,
  type Sinks,
  type WorkflowInterceptorsFactory,
  type WorkflowInternalsInterceptor,
  type WorkflowOutboundCallsInterceptor,
  workflowInfo,
} from '@temporalio/workflow';
import { failedWithResult, RESULT_MEMO } from '../core/util/run-result.ts';
import { isOldRun, OLD_RUN_CAUSE, REBUILT_TYPES } from './old-formats.ts';

export interface RunSinks extends Sinks {
  runs: { mustBeReplaced(cause: string): void; gaveUpReplay(): void; tookTask(atMs: number): void };
}

/** The other workflows hold no state and take no command that could do harm twice. */
const NEVER_RESET: readonly string[] = ['workload', 'rollout', 'release', 'computeNode'];

export const interceptors: WorkflowInterceptorsFactory = () => {
  const { workflowType, runId, originalExecutionRunId } = workflowInfo();
  const isReset = runId !== originalExecutionRunId && NEVER_RESET.includes(workflowType);
  const internals = [refuseOldRun(), isReset ? refuseNewTasks() : reportTasks()];
  // A rebuilt rollout would pause until someone resumes it.
  if (REBUILT_TYPES.includes(workflowType) && workflowType !== 'rollout') internals.push(giveUpSlowReplay());
  return { internals, outbound: [markResult] };
};

/** The SDK warns of each run that fails. With this attribute, the controller's logger drops that warning. */
const markResult: WorkflowOutboundCallsInterceptor = {
  getLogAttributes: (input, next) =>
    next(failedWithResult(workflowInfo().memo) ? { ...input, [RESULT_MEMO]: true } : input),
};

/** The SDK decodes the memo after it has created the interceptors, so each task reads it. */
const refuseOldRun = (): WorkflowInternalsInterceptor => ({
  activate(input, next) {
    const { workflowType, memo } = workflowInfo();
    return isOldRun(workflowType, memo) ? refuseTask(OLD_RUN_CAUSE) : next(input);
  },
});

/** A run that was reset has lost its latest decisions, and Temporal sends it the earlier commands again. */
const refuseNewTasks = (): WorkflowInternalsInterceptor => ({
  activate: (input, next) => (input.activation.isReplaying ? next(input) : refuseTask('was reset')),
});

/** Fails only the workflow task, so its retry calls the sink again. */
function refuseTask(cause: string): never {
  proxySinks<RunSinks>().runs.mustBeReplaced(cause);
  throw new Error(`this run ${cause}, and is being replaced by one that takes its state from Kubernetes`);
}

/** The task began before its replay, and has its own work to do afterwards. */
const REPLAY_SHARE = 0.8;

/** The SDK would finish a replay whose task has timed out, throw it away, and only then begin the next. */
function giveUpSlowReplay(): WorkflowInternalsInterceptor {
  let sinceMs: number | undefined;
  return {
    activate(input, next) {
      const { isReplaying, jobs } = input.activation;
      const { unsafe, taskTimeoutMs } = workflowInfo();
      sinceMs = isReplaying && !jobs?.some((job) => job.queryWorkflow) ? (sinceMs ?? unsafe.now()) : undefined;
      if (sinceMs === undefined || unsafe.now() - sinceMs < REPLAY_SHARE * taskTimeoutMs) return next(input);
      proxySinks<RunSinks>().runs.gaveUpReplay();
      throw new Error('the replay would outlast its workflow task, because the controller is short of CPU');
    },
  };
}

/** See workers/rebuild/lost-tasks.ts. A task for a query, or for an update that is then rejected, is never stored. */
function reportTasks(): WorkflowInternalsInterceptor {
  let reportedLength = 0;
  return {
    activate(input, next) {
      const { isReplaying, jobs } = input.activation;
      const { historyLength } = workflowInfo();
      if (
        !isReplaying &&
        historyLength !== reportedLength &&
        jobs?.some((job) => !job.queryWorkflow && !job.doUpdate)
      ) {
        reportedLength = historyLength;
        proxySinks<RunSinks>().runs.tookTask(Date.now());
      }
      next(input);
    },
  };
}
