/**
 * Replaces the open runs that releases before 0.9.0 began, through the rebuild (docs/adr/0051). Such a run is also replaced
 * at its next task, but that task could carry a user's command, which would be lost with the run.
 */
import { objectIdOfWorkflow } from '../../core/util/workflow-id.ts';
import { hasFormat, OLD_RUN_CAUSE, REBUILT_TYPES } from '../../workflows/old-formats.ts';
import type { Scan } from '../dispatch/controller.ts';
import { listRuns, RUNNING, type Run } from '../dispatch/workflow-scans.ts';
import { type RebuildPorts, replaceRun } from '../rebuild/replace-run.ts';

const RETRY_MS = 5_000;

/** Runs at an election, until it has succeeded once. */
export function createOldRunScan(ports: RebuildPorts): Scan {
  let isDone = false;
  return {
    retryMs: RETRY_MS,
    failureMessage: 'failed to replace the workflows of an earlier release',
    async find() {
      if (isDone) return [];
      const keys: string[] = [];
      for (const run of await listOldRuns(ports)) {
        await replaceRun(ports, run, OLD_RUN_CAUSE);
        keys.push(objectIdOfWorkflow(run.workflowId));
      }
      isDone = true;
      return keys;
    },
  };
}

/** Rollouts come first, so that the next run of a workload never finds one that does not answer. */
async function listOldRuns({ temporal }: RebuildPorts): Promise<Run[]> {
  const runs = (await listRuns(temporal, REBUILT_TYPES, RUNNING)).filter(({ memo }) => !hasFormat(memo));
  return runs.sort((left, right) => Number(right.type === 'rollout') - Number(left.type === 'rollout'));
}
