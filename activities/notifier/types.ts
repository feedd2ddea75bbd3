/** The activity of the `notification` workflow. Its input and result are in histories, so neither has a Secret's value. */
import type { AttemptPosition } from '../../core/notifier/retry.ts';
import type { Notification } from '../../core/notifier/types.ts';

export interface NotificationInput {
  /** The same for every attempt, so that a receiver can drop repetitions. */
  id: string;
  notifier: { namespace: string; name: string; uid: string };
  notification: Notification;
}

export interface SendRequest extends NotificationInput {
  workflowId: string;
  attempt: AttemptPosition;
}

export type SendResult =
  | { result: 'Delivered' | 'NotifierDeleted' }
  | { result: 'Retrying'; cause: string; retryInMs: number }
  | { result: 'Failed'; cause: string };

export interface NotifierActivities {
  /** Makes one attempt, and stores its result in the Notifier's status. */
  sendNotification(request: SendRequest): Promise<SendResult>;
}
