/** Makes a workflow continue as new, by filling its history with signals that change nothing. */
import type { WorkflowHandle } from '@temporalio/client';
import { eventually } from './eventually.ts';

const SIGNALS_PER_BATCH = 100;

/**
 * Returns the run that ended. Each batch waits until the worker has handled the last one. Temporal closes no run while
 * signals keep coming, so a slow worker would otherwise fall behind until the run has reached its limit of signals.
 */
export async function forceContinueAsNew(workflow: WorkflowHandle, signal: string, ...args: unknown[]) {
  const { workflowId, runId } = await workflow.describe();
  await eventually(`${workflowId} continues as new`, async () => {
    const latest = await workflow.describe();
    if (latest.runId !== runId) return true;
    if (latest.raw.pendingWorkflowTask) return false;
    await Promise.all(Array.from({ length: SIGNALS_PER_BATCH }, () => workflow.signal(signal, ...args)));
    return false;
  });
  return { workflowId, runId };
}
