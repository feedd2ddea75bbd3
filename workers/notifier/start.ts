/** Starts the workflow of one message. */
import { type Client, WorkflowExecutionAlreadyStartedError } from '@temporalio/client';
import type { NotificationInput } from '../../activities/notifier/types.ts';
import { notificationId } from '../../workflows/ids.ts';
import { WORKFLOW_QUEUE } from '../../workflows/queues.ts';

const CALL_TIMEOUT_MS = 5_000;

/** Does nothing if a workflow with this ID is running or has ended. @throws if Temporal is unavailable. */
export async function startNotification({ workflow, connection }: Client, input: NotificationInput): Promise<void> {
  try {
    await connection.withDeadline(Date.now() + CALL_TIMEOUT_MS, () =>
      workflow.start('notification', {
        workflowId: notificationId(input.notifier, input.id),
        workflowIdReusePolicy: 'REJECT_DUPLICATE',
        taskQueue: WORKFLOW_QUEUE,
        args: [input],
      }),
    );
  } catch (error) {
    if (!(error instanceof WorkflowExecutionAlreadyStartedError)) throw error;
  }
}
