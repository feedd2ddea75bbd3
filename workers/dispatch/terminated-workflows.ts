/**
 * Finds workflow runs that were terminated, were canceled, failed or timed out. Their objects would otherwise be
 * unmanaged until the next resync. Only recently closed runs are queried, so the cost does not depend on the number of
 * workloads. Runs lost with Temporal's database are left to the resync.
 */
import type { Client } from '@temporalio/client';
import { HOOK_RUN_WORKFLOW } from '../../workflows/hooks/start.ts';
import { isQueueKey } from '../workload/queue-keys.ts';

/** Allows for visibility lag and clock skew. Older runs are covered by an earlier scan or by the resync. */
const LOOK_BACK_MS = 120_000;
const GAME_WORKFLOWS = { types: ['workload', 'rollout', HOOK_RUN_WORKFLOW], isKey: isQueueKey };
const ENDED = "ExecutionStatus IN ('Terminated', 'Failed', 'TimedOut', 'Canceled')";
const ROLLOUT_SUFFIX = /\/rollout$/;

interface TerminatedWorkflowPorts {
  temporal: { workflow: Pick<Client['workflow'], 'list'> };
  nowMs: () => number;
}

/**
 * Returns a function that yields the keys to reconcile, once per terminated run. If a new run has already started, the
 * extra request is harmless. The function throws Temporal's errors; the next scan retries.
 */
export function createTerminatedWorkflowScanner(
  { temporal, nowMs }: TerminatedWorkflowPorts,
  { types, isKey } = GAME_WORKFLOWS,
): () => Promise<string[]> {
  const ofType = `WorkflowType IN (${types.map((type) => `'${type}'`).join(', ')})`;
  let reportedRunIds = new Set<string>();
  return async () => {
    const since = new Date(nowMs() - LOOK_BACK_MS).toISOString();
    const runs = new Map<string, string>();
    const query = `${ofType} AND ${ENDED} AND CloseTime > '${since}'`;
    for await (const { runId, workflowId } of temporal.workflow.list({ query })) runs.set(runId, workflowId);
    const newKeys = [...runs]
      .filter(([runId]) => !reportedRunIds.has(runId))
      .map(([, id]) => (isKey(id) ? id : id.replace(ROLLOUT_SUFFIX, '')));
    reportedRunIds = new Set(runs.keys());
    return [...new Set(newKeys)].filter(isKey);
  };
}
