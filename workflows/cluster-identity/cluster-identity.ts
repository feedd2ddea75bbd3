/**
 * Stays open so that its memo records which cluster the Temporal namespace belongs to. The activity remains scheduled,
 * at no cost, because no worker polls its queue. Open runs have it in their histories.
 * The released name of the workflow, activity and task queue is `doorbell`.
 */
import { ActivityCancellationType, continueAsNew, proxyActivities, setCurrentDetails } from '@temporalio/workflow';
import { CLUSTER_IDENTITY_QUEUE } from '../queues.ts';

export interface ClusterIdentityActivities {
  doorbell(): Promise<void>;
}

const activities = proxyActivities<ClusterIdentityActivities>({
  taskQueue: CLUSTER_IDENTITY_QUEUE,
  startToCloseTimeout: '1 day',
  heartbeatTimeout: '10 seconds',
  cancellationType: ActivityCancellationType.TRY_CANCEL,
  retry: { initialInterval: '500 milliseconds', backoffCoefficient: 1 },
});

export async function clusterIdentity(): Promise<void> {
  setCurrentDetails(
    'The memo names the cluster that this namespace belongs to. The activity is meant to stay pending.',
  );
  await activities.doorbell();
  await continueAsNew<typeof clusterIdentity>();
}
