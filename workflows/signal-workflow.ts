/** Signals between the workload and rollout workflows. */
import { getExternalWorkflowHandle, proxyLocalActivities, type SignalDefinition } from '@temporalio/workflow';
import type { SignalActivities } from '../activities/signal-workflow.ts';
import { LOCAL_ACTIVITY_OPTIONS, runLocalFirst } from './local-activity.ts';

const localActivities = proxyLocalActivities<SignalActivities>(LOCAL_ACTIVITY_OPTIONS);

/**
 * With `isLocal`, a local activity sends the signal, which saves a workflow task. It may then arrive twice, late, or
 * from a workflow task that fails afterwards, so the message needs a sequence number (docs/adr/0018).
 * @throws Error if the workflow is not running.
 */
export function sendSignal<T>(
  workflowId: string,
  signal: SignalDefinition<[T]>,
  message: T,
  { isLocal, activity = 'tell' }: { isLocal: boolean; activity?: keyof SignalActivities },
): Promise<void> {
  const remote = () => getExternalWorkflowHandle(workflowId).signal(signal, message);
  if (!isLocal) return remote();
  const request = { workflowId, signal: signal.name, message };
  return runLocalFirst(
    () => localActivities[activity].executeWithOptions({ summary: `${signal.name} to ${workflowId}` }, [request]),
    remote,
  );
}
