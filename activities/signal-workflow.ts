/** Implements `tell`, the local activity with which one workflow signals another (docs/adr/0018). */
import { currentAttempt } from './attempt.ts';

export interface TellRequest {
  workflowId: string;
  signal: string;
  /** The signal's only argument. */
  message: unknown;
}

/** The Temporal client operation that `tell` needs. */
export interface Messenger {
  /**
   * Signals the current run of the workflow ID. Sends nothing after `signal` aborts, because the calling workflow then
   * sends the signal itself.
   * @throws Error if there is no such run or Temporal does not respond.
   */
  signal(request: TellRequest, signal: AbortSignal): Promise<void>;
}

export interface MessageActivities {
  /** Signals a workflow. @throws like `WorkflowSignaler.signal`. */
  tell(request: TellRequest): Promise<void>;
}

export const createMessageActivities = ({ messenger }: { messenger: Messenger }): MessageActivities => ({
  tell: (request) => messenger.signal(request, currentAttempt().signal),
});
