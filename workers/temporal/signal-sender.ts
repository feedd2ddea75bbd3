/** Sends signals with the Temporal client, for the activity that signals another workflow (`tell`). */
import type { Client } from '@temporalio/client';
import type { WorkflowSignaler } from '../../activities/signal-workflow.ts';

export const createSignalSender = ({ workflow }: Pick<Client, 'workflow'>): WorkflowSignaler => ({
  signal: ({ workflowId, signal: name, message }, signal) =>
    workflow.withAbortSignal(signal, () => workflow.getHandle(workflowId).signal(name, message)),
});
