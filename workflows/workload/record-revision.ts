/** Records the template as a ControllerRevision and validates it with a dry run, before any pod is updated to it. */

import { proxyActivities, proxyLocalActivities } from '@temporalio/workflow';
import type { RevisionActivities } from '../../activities/revisions/types.ts';
import type { ObserveRequest, WorkloadKey, WorkloadObservation } from '../../activities/workload/types.ts';
import type { WorkloadState } from '../../core/workload/state.ts';
import { raiseFence } from '../../core/workload/state-updates.ts';
import { LOCAL_ACTIVITY_OPTIONS, runLocalFirst } from '../local-activity.ts';
import { MOVE_QUEUE } from '../queues.ts';

/** A short maximum retry interval, so that work continues soon after an API server outage. */
const { recordRevision } = proxyActivities<RevisionActivities>({
  taskQueue: MOVE_QUEUE,
  startToCloseTimeout: '60 seconds',
  heartbeatTimeout: '10 seconds',
  retry: { initialInterval: '1 second', maximumInterval: '10 seconds' },
});
const localActivities = proxyLocalActivities<Pick<RevisionActivities, 'recordRevision'>>(LOCAL_ACTIVITY_OPTIONS);

/** Returns a new observation if the activity made one. */
export async function recordTemplate(
  key: WorkloadKey,
  state: WorkloadState,
  { generation, updateRevision: known }: WorkloadObservation,
  observeRequest: ObserveRequest,
): Promise<WorkloadObservation | undefined> {
  const stable = state.stableRevision === '' ? {} : { stableRevision: state.stableRevision };
  const summary = `record the revision of generation ${generation}`;
  const request = { key, uid: state.uid, ...stable, fence: state.fence, look: observeRequest };
  const remote = () => recordRevision.executeWithOptions({ summary }, [request]);
  const local = () => localActivities.recordRevision.executeWithOptions({ summary }, [request]);
  const { updateRevision, invalid, written, collisionCount, seen: observation } = await runLocalFirst(local, remote);
  raiseFence(state, written);
  state.dryRun = { revision: known ?? updateRevision, generation };
  if (collisionCount !== undefined) state.collisionCount = collisionCount;
  recordDryRunResult(state, updateRevision, invalid);
  return observation;
}

/** A revision that is rejected again keeps the time of its first rejection. */
function recordDryRunResult(state: WorkloadState, revision: string, message: string | undefined): void {
  const { revision: before, sinceMs = Date.now() } = state.invalid ?? {};
  if (message === undefined) delete state.invalid;
  else state.invalid = { revision, message, sinceMs: before === revision ? sinceMs : Date.now() };
}
