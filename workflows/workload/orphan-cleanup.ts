/** After an orphan delete, removes Holdfast's marks from the remaining pods and opens their readiness gates. */

import { ActivityFailure, log, proxyActivities } from '@temporalio/workflow';
import type { PodActivities } from '../../activities/pods/types.ts';
import type { WorkloadKey } from '../../activities/workload/types.ts';
import { MOVE_QUEUE } from '../queues.ts';

/**
 * Bounded, because a new object with the same name may be waiting. The dispatcher's resync finds any pods that remain.
 */
const CLEANUP_TIMEOUT = '5 minutes';

const { releasePods } = proxyActivities<PodActivities>({
  taskQueue: MOVE_QUEUE,
  startToCloseTimeout: '60 seconds',
  scheduleToCloseTimeout: CLEANUP_TIMEOUT,
  heartbeatTimeout: '10 seconds',
  retry: { initialInterval: '1 second', maximumInterval: '10 seconds' },
});

/** `uid` is empty if this run never observed the object. */
export async function cleanUpOrphanedPods(key: WorkloadKey, uid: string): Promise<void> {
  try {
    await releasePods.executeWithOptions({ summary: 'release pods' }, [{ key, uid }]);
  } catch (error) {
    if (!(error instanceof ActivityFailure)) throw error;
    log.warn('could not release all pods', { error: error.message });
  }
}
