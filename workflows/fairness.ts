/** Makes namespaces take turns in Temporal's task queues. A server without fairness ignores the key (docs/adr/0065). */
import { namespaceOfWorkflow } from '../core/util/workflow-id.ts';

/** The `priority` of a workflow, which its activities inherit. A key may have 64 bytes, and a namespace has at most 63. */
export const priorityOf = (workflowId: string): { fairnessKey: string } => ({
  fairnessKey: namespaceOfWorkflow(workflowId),
});
