/** Makes the workflow of a Release or a VM continue as new. */
import type { WorkflowHandle } from '@temporalio/client';
import { eventually } from './eventually.ts';

const EVENTS_PER_RUN = 2_000;

/** Each signal adds an event. They stop at the limit, because Temporal closes no run while signals keep coming. */
export async function forceContinueAsNew(workflow: WorkflowHandle) {
  const { runId } = await workflow.describe();
  const hasRoom = async () => {
    const latest = await workflow.describe();
    return latest.runId === runId && latest.historyLength <= EVENTS_PER_RUN;
  };
  while (await hasRoom()) await Promise.all(Array.from({ length: 50 }, () => workflow.signal('wake', {})));
  // The workflow compares the length only when it wakes.
  await workflow.signal('wake', {});
  await eventually('the workflow continues as new', async () => (await workflow.describe()).runId !== runId);
}
