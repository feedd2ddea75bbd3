/**
 * Finds workflows without an object and workloads without a workflow, which the stores alone cannot reveal. A workflow
 * that missed the deletion would wait forever and never release its pods. A workload whose workflow was terminated, or
 * lost with Temporal's database, would stay unmanaged.
 */
import type { Client } from '@temporalio/client';
import type { Stores } from '../../activities/ports.ts';
import { listCachedWorkloads, type WorkloadStores } from '../../activities/workload/kinds.ts';
import { HOOK_RUN_WORKFLOW } from '../../workflows/hooks/start.ts';
import { hookRunKey, isQueueKey, workloadKey } from '../workload/queue-keys.ts';

const QUERY = `WorkflowType IN ('workload', '${HOOK_RUN_WORKFLOW}') AND ExecutionStatus = 'Running'`;

interface UnmatchedWorkflowPorts {
  temporal: { workflow: Pick<Client['workflow'], 'list'> };
  stores: WorkloadStores & Pick<Stores, 'hookRuns'>;
}

/**
 * Returns the keys to reconcile. A lagging store or workflow list is harmless: a workflow confirms a deletion with the
 * API server, and a workflow that does exist only gets an extra signal.
 * @throws errors from Temporal. The next resync retries.
 */
export async function findUnmatchedWorkflows({ temporal, stores }: UnmatchedWorkflowPorts): Promise<string[]> {
  const running = new Set<string>();
  for await (const { workflowId } of temporal.workflow.list({ query: QUERY })) running.add(workflowId);
  // Read the stores after the list, so that they include the object of a workflow that just started.
  const workloads = listCachedWorkloads(stores).map(workloadKey);
  const present = new Set([...workloads, ...stores.hookRuns.list().map(({ metadata }) => hookRunKey(metadata))]);
  const orphaned = [...running].filter((key) => isQueueKey(key) && !present.has(key));
  return [...orphaned, ...workloads.filter((key) => !running.has(key))];
}
