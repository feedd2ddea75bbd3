/** Lets the worker find runs that must be rebuilt (docs/adr/0051). No part adds an event to a history. */
import {
  proxySinks,
  type Sinks,
  type WorkflowInterceptorsFactory,
  type WorkflowInternalsInterceptor,
  workflowInfo,
} from '@temporalio/workflow';
import { isOldRun, OLD_RUN_CAUSE } from './old-formats.ts';

export interface RunSinks extends Sinks {
  runs: { mustBeReplaced(cause: string): void; tookTask(atMs: number): void };
}

/** The other workflows hold no state and take no command that could do harm twice. */
const NEVER_RESET: readonly string[] = ['workload', 'rollout', 'release', 'computeNode'];

export const interceptors: WorkflowInterceptorsFactory = () => ({ internals: [chooseTaskInterceptor()] });

function chooseTaskInterceptor(): WorkflowInternalsInterceptor {
  const { workflowType, runId, originalExecutionRunId, memo, priority } = workflowInfo();
  if (isOldRun(workflowType, memo, priority)) return { activate: () => refuseTask(OLD_RUN_CAUSE) };
  if (runId === originalExecutionRunId || !NEVER_RESET.includes(workflowType)) return reportTasks();
  // A run that was reset has lost its latest decisions, and Temporal sends it the earlier commands again.
  return { activate: (input, next) => (input.activation.isReplaying ? next(input) : refuseTask('was reset')) };
}

/** Fails only the workflow task, so its retry calls the sink again. */
function refuseTask(cause: string): never {
  proxySinks<RunSinks>().runs.mustBeReplaced(cause);
  throw new Error(`this run ${cause}, and is being replaced by one that takes its state from Kubernetes`);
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
