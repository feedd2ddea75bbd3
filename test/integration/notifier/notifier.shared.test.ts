/** The main path of a Notifier. The full tier has the other kinds, formats and failures. */
import { expect, test } from 'vitest';
import { useSharedOperator } from '../../support/shared-operator.ts';
import { startReceiver, WEBHOOK_TOKEN } from '../../support/webhook-receiver.ts';
import { startCanary } from '../deployment/canaries.ts';
import { notifierIn, receiveEvents, summarize } from './fixture.ts';

const operator = useSharedOperator('notifiers,deployments,events');

test('a Notifier sends the pause of a canary, again after a 500, and then its completion', async () => {
  const receiver = await startReceiver([{ status: 500 }]);
  const notifier = notifierIn(operator.cluster, operator.namespace);
  await notifier.connect(receiver);
  const app = await startCanary(operator, 'notified', { steps: [{ pause: {} }] }, { replicas: 1 });
  const [refused, accepted] = await receiveEvents(receiver, 2);
  expect(accepted).toEqual(refused);
  expect(accepted?.data).toMatchObject({
    step: 0,
    command: `holdfast resume deployment/notified -n ${operator.namespace} --revision ${accepted?.data?.revision} --step 0`,
    cluster: `cluster-${(await operator.get('namespace/kube-system')).metadata.uid.slice(0, 8)}`,
  });
  expect(receiver.requests[1]?.headers.authorization).toBe(WEBHOOK_TOKEN);

  await operator.temporal.workflow.getHandle(`deployment/${operator.namespace}/notified/rollout`).signal('resume');
  expect(summarize(await receiveEvents(receiver, 3)).slice(1)).toEqual([
    'deployment/notified rollout.paused PausedByCanaryPauseStep',
    'deployment/notified rollout.completed RolloutCompleted',
  ]);
  await app.hasEvent('RolloutStarted');
  await notifier.hasStatus('has delivered', ({ lastAttempt }) => lastAttempt?.result === 'Delivered');
  await notifier.delete();
});
