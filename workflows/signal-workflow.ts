/** Signals between the workload and rollout workflows. */
import { getExternalWorkflowHandle, proxyLocalActivities, type SignalDefinition } from '@temporalio/workflow';
import type { MessageActivities } from '../activities/signal-workflow.ts';
import { BESIDE, doBeside } from './local-activity.ts';

const localActivities = proxyLocalActivities<MessageActivities>(BESIDE);

/**
 * With `isLocal`, a local activity sends the signal, which saves a workflow task. It may then arrive twice, late, or
 * from a workflow task that fails afterwards, so the message needs a sequence number (docs/adr/0018).
 * @throws Error if the workflow is not running.
 */
export function tellWorkflow<T>(
  workflowId: string,
  signal: SignalDefinition<[T]>,
  message: T,
  { isBeside }: { isBeside: boolean },
): Promise<void> {
  const remote = () => getExternalWorkflowHandle(workflowId).signal(signal, message);
  if (!isBeside) return remote();
  const request = { workflowId, signal: signal.name, message };
  return doBeside(
    () => localActivities.tell.executeWithOptions({ summary: `${signal.name} to ${workflowId}` }, [request]),
    remote,
  );
}
