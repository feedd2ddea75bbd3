/** Implements `tell`, the local activity with which one workflow signals another (docs/adr/0018). */
import { currentAttempt } from './attempt.ts';

export interface SignalWorkflowRequest {
  workflowId: string;
  signal: string;
  /** The signal's only argument. */
  message: unknown;
}

/** The Temporal client operation that `tell` needs. */
export interface WorkflowSignaler {
  /**
   * Signals the current run of the workflow ID. Sends nothing after `signal` aborts, because the calling workflow then
   * sends the signal itself.
   * @throws Error if there is no such run or Temporal does not respond.
   */
  signal(request: SignalWorkflowRequest, signal: AbortSignal): Promise<void>;
}

export interface SignalActivities {
  /** Signals a workflow. @throws like `WorkflowSignaler.signal`. */
  tell(request: SignalWorkflowRequest): Promise<void>;
  /** The same for a rollout, because the UI's timeline shows only the name of a local activity. */
  sendAllowance(request: SignalWorkflowRequest): Promise<void>;
}

export function createSignalActivities({ messenger }: { messenger: WorkflowSignaler }): SignalActivities {
  const tell = (request: SignalWorkflowRequest): Promise<void> => messenger.signal(request, currentAttempt().signal);
  return { tell, sendAllowance: tell };
}
