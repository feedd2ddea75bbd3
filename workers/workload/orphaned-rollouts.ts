/**
 * Ends the rollouts of deleted workloads. The workload workflow does that itself, unless it does not know the rollout: it
 * was terminated, or the workflow task that started the rollout timed out, and its retry found the workload gone.
 */
import { type Client, WorkflowNotFoundError } from '@temporalio/client';
import type { Ports } from '../../activities/ports.ts';
import { workloadStoreOf } from '../../activities/workload/kinds.ts';
import { readWorkload } from '../../activities/workload/sources.ts';
import { supersede } from '../../workflows/messages.ts';
import { WORKLOAD_IDS } from './queue-keys.ts';

const QUERY = "WorkflowType = 'rollout' AND ExecutionStatus = 'Running'";
/** A rollout gives way only to a higher number. */
const DELETION = { number: Number.MAX_SAFE_INTEGER, revision: '', rolledBack: false };

/** A scan that finds nothing to enqueue. @throws errors from Temporal or the API server. The next resync retries. */
export async function endOrphanedRollouts(ports: Ports, { workflow }: Pick<Client, 'workflow'>): Promise<string[]> {
  for await (const { workflowId, runId } of workflow.list({ query: QUERY })) {
    const key = WORKLOAD_IDS.parse(workflowId.slice(0, workflowId.lastIndexOf('/')));
    if (key === undefined || workloadStoreOf(ports.stores, key.kind).get(key) !== undefined) continue;
    // The store may lag. A workload that is created after this read gets another run than the listed one.
    if ((await readWorkload(ports, key)) !== undefined) continue;
    try {
      await workflow.getHandle(workflowId, runId).signal(supersede, DELETION);
    } catch (error) {
      if (!(error instanceof WorkflowNotFoundError)) throw error;
    }
  }
  return [];
}
