/**
 * Leader election: the process that runs this workflow's only activity is the dispatcher. The memo holds the cluster's
 * identity. The released name of the workflow, activity and task queue is `doorbell`.
 */
import { ActivityCancellationType, continueAsNew, proxyActivities, setCurrentDetails } from '@temporalio/workflow';
import { DISPATCHER_QUEUE } from '../queues.ts';

export interface DispatcherActivities {
  /** Returns after some hours to keep the history short. If heartbeats stop, another process gets the next attempt. */
  doorbell(): Promise<void>;
}

const activities = proxyActivities<DispatcherActivities>({
  taskQueue: DISPATCHER_QUEUE,
  startToCloseTimeout: '1 day',
  heartbeatTimeout: '10 seconds',
  cancellationType: ActivityCancellationType.TRY_CANCEL,
  retry: { initialInterval: '500 milliseconds', backoffCoefficient: 1 },
});

export async function dispatcher(): Promise<void> {
  setCurrentDetails(
    'The worker of the pending activity is the leader. It watches the cluster and sends reconcile requests.',
  );
  await activities.doorbell();
  await continueAsNew<typeof dispatcher>();
}
