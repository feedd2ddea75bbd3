/** Describes a workflow whose workflow task keeps failing. Such a workflow cannot update the status itself. */
import type { Condition } from '../../../crds/kubernetes.ts';
import { temporalCommand } from '../../rollout/command-text.ts';
import { formatStatusMessage } from '../../util/status-message.ts';
import { type Finding, hasStalledCondition } from './stalled.ts';

/** Reason of `Stalled` and of `Ready=False` while a workflow task of the workload or of its rollout keeps failing. */
const WORKFLOW_TASK_FAILED = 'WorkflowTaskFailed';

/**
 * A stuck workflow and the problems that Temporal reports, e.g. `cause=WorkflowTaskFailedCauseNonDeterministicError`.
 */
export interface StuckWorkflow {
  workflowId: string;
  problems: string[];
  /** Defaults to `default`. */
  temporalNamespace?: string;
}

export const hasStuckWorkflowCondition = (conditions?: Condition[]): boolean =>
  hasStalledCondition(conditions, { reason: WORKFLOW_TASK_FAILED });

export function describeStuckWorkflow({ workflowId, problems, temporalNamespace }: StuckWorkflow): Finding {
  const describeCommand = temporalCommand('describe', workflowId, temporalNamespace);
  const message = formatStatusMessage(
    `Workflow ${workflowId} is stuck because its workflow task fails (${problems.join(', ')}): no pods change until a compatible controller runs. If the controller was downgraded, restore the newer release; see ${describeCommand}`,
  );
  return { reason: WORKFLOW_TASK_FAILED, message };
}
