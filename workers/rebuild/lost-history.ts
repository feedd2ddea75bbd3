/** Tells the user that Temporal no longer has a run that was open. */
import type { RecorderPorts } from '../../activities/ports.ts';
import { formatErrorLine } from '../../core/errors.ts';
import { warnOnWorkflowObject } from '../temporal/workflow-events.ts';

export type LostHistoryPorts = Pick<RecorderPorts, 'client' | 'recorder' | 'log'>;

/** Only logs a failure. */
export function reportLostHistory(ports: LostHistoryPorts, workflowId: string): void {
  ports.log.warn({ workflowId }, 'restarting a workflow whose history is gone');
  const message = `Temporal has no history of workflow ${workflowId}, as after its deletion or a lost database. A new run continues from this object's status`;
  warnOnWorkflowObject(ports, workflowId, 'Rebuild', { reason: 'WorkflowHistoryLost', message }).catch(
    (error: unknown) =>
      ports.log.warn({ workflowId, problem: formatErrorLine(error) }, 'failed to report a lost history'),
  );
}
