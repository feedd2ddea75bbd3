/**
 * Gets the next observation and its plan. A local activity runs first, because it costs one history event instead of
 * six. If there is nothing to do yet, the caller's regular activity waits for changes (docs/adr/0018).
 */
import {
  ActivityCancellationType,
  CancellationScope,
  isCancellation,
  proxyActivities,
  proxyLocalActivities,
} from '@temporalio/workflow';
import type { ObserveRequest, WorkloadActivities, WorkloadObservation } from '../../activities/workload/types.ts';
import { LOCAL_ACTIVITY_OPTIONS, runLocalFirst } from '../local-activity.ts';
import { OBSERVE_QUEUE } from '../queues.ts';
import type { WorkloadContext } from './context.ts';

const { observe } = proxyActivities<WorkloadActivities>({
  taskQueue: OBSERVE_QUEUE,
  startToCloseTimeout: '10 minutes',
  heartbeatTimeout: '10 seconds',
  cancellationType: ActivityCancellationType.TRY_CANCEL,
  // A short maximum interval, so that pod updates continue soon after an API server outage.
  retry: { initialInterval: '1 second', maximumInterval: '10 seconds' },
});
const localActivities = proxyLocalActivities<Pick<WorkloadActivities, 'lookNow'>>(LOCAL_ACTIVITY_OPTIONS);

/** Returns undefined if a message interrupted it. */
type Observe = (request: ObserveRequest) => Promise<WorkloadObservation | undefined>;

/** Returns undefined if a message interrupted the observation. */
export async function observeNext(
  { pending }: WorkloadContext,
  request: ObserveRequest,
  wait: Observe,
): Promise<WorkloadObservation | undefined> {
  if (!pending.isWaiting) {
    const observation = await observeLocally(request);
    // A message that arrived in the meantime must be handled before waiting.
    if (observation !== undefined || pending.needsReconcile) return observation;
  }
  return await wait(request);
}

/** Only reads, so it is retried without limit and adds no history while the API server is unavailable. */
export async function waitForChanges(
  context: WorkloadContext,
  request: ObserveRequest,
): Promise<WorkloadObservation | undefined> {
  const scope = new CancellationScope();
  context.interrupt = () => scope.cancel();
  try {
    return await scope.run(() => observe.executeWithOptions({ summary: 'wait for changes' }, [request]));
  } catch (error) {
    if (isCancellation(error) && scope.consideredCancelled && !CancellationScope.current().consideredCancelled)
      return undefined;
    throw error;
  } finally {
    context.interrupt = undefined;
  }
}

/** On failure the caller falls back to the regular activity, which has retries. */
const observeLocally = (request: ObserveRequest): Promise<WorkloadObservation | undefined> =>
  runLocalFirst(
    () => localActivities.lookNow.executeWithOptions({ summary: 'observe' }, [request]),
    async () => undefined,
  );
