/**
 * Workflow `notification/<namespace>/<notifier>/<id>`. It sends one message. The retries are timers instead of a retry
 * policy, whose time limit could pass during a Temporal outage without a single attempt.
 */
import { ApplicationFailure, proxyActivities, setCurrentDetails, sleep, workflowInfo } from '@temporalio/workflow';
import type { NotificationInput, NotifierActivities, SendResult } from '../../activities/notifier/types.ts';
import { quote } from '../../core/audit/text.ts';
import { NOTIFICATION_QUEUE } from '../queues.ts';

const { sendNotification } = proxyActivities<NotifierActivities>({
  taskQueue: NOTIFICATION_QUEUE,
  startToCloseTimeout: '45s',
  retry: { initialInterval: '1s', maximumInterval: '30s' },
});

export async function notification(input: NotificationInput): Promise<SendResult['result']> {
  const { workflowId } = workflowInfo();
  const startedAtMs = Date.now();
  for (let number = 1; ; number += 1) {
    const attempt = { number, elapsedMs: Date.now() - startedAtMs };
    const sent = await sendNotification({ ...input, workflowId, attempt });
    if (sent.result === 'Failed') throw ApplicationFailure.nonRetryable(sent.cause, 'DeliveryFailed');
    if (sent.result !== 'Retrying') return sent.result;
    setCurrentDetails(`**Retrying** after attempt ${number}: ${quote(sent.cause)}.`);
    await sleep(sent.retryInMs);
  }
}
