/**
 * Runs `applyWaves` and takes over the state that it ends with. A new allowance or a command cancels the activity: no
 * further writes are sent, and those in flight are awaited (docs/adr/0006).
 */

import {
  ActivityCancellationType,
  ActivityFailure,
  CancellationScope,
  isCancellation,
  proxyActivities,
  proxySinks,
  type Sinks,
  sleep,
  TimeoutFailure,
} from '@temporalio/workflow';
import type {
  ApplyWavesRequest,
  ApplyWavesResult,
  ObserveRequest,
  WavesCheckpoint,
  WorkloadActivities,
  WorkloadObservation,
} from '../../activities/workload/types.ts';
import { describeSplit } from '../../core/rollout/step-parts.ts';
import { recordPodChanges } from '../../core/workload/pod-changes.ts';
import { needsProgressBaseline } from '../../core/workload/progress.ts';
import type { WorkloadState } from '../../core/workload/state.ts';
import { WORKFLOW_QUEUE } from '../queues.ts';
import type { WorkloadContext } from './context.ts';
import { waitForChanges } from './observer.ts';
import { buildPlanContext, buildStatusContext } from './requests.ts';
import type { StatusReporter } from './status-reporter.ts';

/** Longer than the 4.5 s for which an activity may disrupt pods based on one observation. */
const FENCING_DELAY_MS = 5_000;

/**
 * There is one attempt, because canceling an activity between two attempts would discard its checkpoint. The activity
 * holds no slot while it runs, so it needs no task queue of its own.
 */
const { applyWaves } = proxyActivities<WorkloadActivities>({
  taskQueue: WORKFLOW_QUEUE,
  startToCloseTimeout: '10 minutes',
  heartbeatTimeout: '10 seconds',
  cancellationType: ActivityCancellationType.WAIT_CANCELLATION_COMPLETED,
  retry: { maximumAttempts: 1 },
});

/** Reaches the activity before its next heartbeat does, if it runs in the same process. */
export interface WaveSinks extends Sinks {
  waves: { interrupt(): void };
}

/** For an activity that may still be writing, and whose writes are not known. */
export const waitOutWrites = (summary: string): Promise<void> => sleep(FENCING_DELAY_MS, { summary });

/** Returns the observation that ended the activity, or undefined if the workload must be observed again. */
export async function applyWavesAndObserve(
  context: WorkloadContext,
  status: StatusReporter,
  request: ObserveRequest,
): Promise<WorkloadObservation | undefined> {
  const { state } = context;
  const scope = new CancellationScope();
  context.interrupt = () => {
    scope.cancel();
    proxySinks<WaveSinks>().waves.interrupt();
  };
  const result = await run(buildRequest(state, status, request), state, scope);
  context.interrupt = undefined;
  if (result === undefined) {
    // The activity may have written a status that the workflow has not heard of.
    context.pending.requestStatusRepair();
    return undefined;
  }
  restore(state, result);
  if (result.reported !== undefined) status.recordWaveReports(result.reported);
  if (scope.consideredCancelled) return undefined;
  if (result.error === undefined) return result.observation;
  const { fence, needsConsistentRead: quorum } = state;
  return await waitForChanges(context, { ...request, context: buildPlanContext(state), fence, quorum });
}

function buildRequest(state: WorkloadState, status: StatusReporter, request: ObserveRequest): ApplyWavesRequest {
  const { rollout, sent, events, noProgressCount } = state;
  const takesBlockers = rollout?.isOpen === true && rollout.sequence > 0;
  return {
    ...request,
    status: buildStatusContext(state),
    statusIntervalsMs: status.waveIntervalsMs(),
    events,
    noProgressCount,
    ...(needsProgressBaseline(state) ? { needsProgressBaseline: true, progress: undefined } : {}),
    ...(takesBlockers ? { rolloutBlocker: sent.blocked } : {}),
  };
}

/** Returns undefined if the activity ended without a result. */
async function run(
  request: ApplyWavesRequest,
  state: WorkloadState,
  scope: CancellationScope,
): Promise<ApplyWavesResult | undefined> {
  try {
    return await scope.run(() => applyWaves.executeWithOptions({ summary: summaryOf(request) }, [request]));
  } catch (error) {
    if (CancellationScope.current().consideredCancelled) throw error;
    // An activity that has started returns a result when it is canceled, so this one wrote nothing.
    if (isCancellation(error)) return undefined;
    if (!(error instanceof ActivityFailure)) throw error;
    await recover(state, error);
    return undefined;
  }
}

/** Only a timeout carries the checkpoint. Other failures come from a workflow reset, or from an error in the activity. */
async function recover(state: WorkloadState, { cause }: ActivityFailure): Promise<void> {
  if (cause instanceof TimeoutFailure) {
    const checkpoint = cause.lastHeartbeatDetails as WavesCheckpoint | undefined;
    if (checkpoint?.state !== undefined) restore(state, checkpoint);
  } else await waitOutWrites('wait for writes of the failed activity');
  state.needsConsistentRead = true;
}

function restore(state: WorkloadState, { state: saved, pods }: WavesCheckpoint): void {
  recordPodChanges(state, pods);
  delete state.hasNeverServed;
  delete state.startFailures;
  Object.assign(state, saved);
}

/** For the Timeline: `move pods to lobby-7d4f, partition 2`. */
function summaryOf({ context: { allowance }, status }: ApplyWavesRequest): string {
  if (allowance === null || allowance.paused || status.view?.phase === 'Completed') return 'scale and replace pods';
  if (allowance.ordinals)
    return `move pods to ${allowance.revision}, ${describeSplit({ ordinals: allowance.ordinals })}`;
  if (allowance.canaryPods !== undefined)
    return `move pods to ${allowance.revision}, canaryReplicas ${allowance.canaryPods}`;
  const isLimited = allowance.partition !== 0 && allowance.partition !== 'spec';
  return `move pods to ${allowance.revision}${isLimited ? `, partition ${allowance.partition}` : ''}`;
}
