/** Mirrors canary pauses to `spec.updateStrategy.paused` for workloads with `holdfast.dev/write-paused`. */
import { ActivityFailure, proxyActivities } from '@temporalio/workflow';
import type {
  WorkloadActivities,
  WorkloadObservation,
  WritePausedRequest,
  WritePausedResult,
} from '../../activities/workload/types.ts';
import {
  clearPauseWriteError,
  isPauseWriteDue,
  type PauseWrite,
  planPauseWrite,
  recordPauseWriteError,
  recordPauseWriteStarted,
  recordPauseWritten,
} from '../../core/workload/spec-pause.ts';
import { raiseFence } from '../../core/workload/state-updates.ts';
import { MOVE_QUEUE } from '../queues.ts';
import type { WorkloadContext } from './context.ts';

/** Few attempts, because the reconcile loop waits for this activity. A later reconcile tries again. */
const { writePaused } = proxyActivities<WorkloadActivities>({
  taskQueue: MOVE_QUEUE,
  startToCloseTimeout: '20 seconds',
  heartbeatTimeout: '10 seconds',
  retry: { initialInterval: '1 second', maximumAttempts: 3 },
});

/**
 * Returns true if the status write must wait for another observation. A script that sees the pause in the status must
 * also find it in the spec.
 */
export async function syncSpecPause(context: WorkloadContext, observation: WorkloadObservation): Promise<boolean> {
  const { key, state } = context;
  const write = planPauseWrite(state, observation.spec);
  if (write === null) clearPauseWriteError(state);
  if (write === null || !isPauseWriteDue(state, write, Date.now())) return false;
  recordPauseWriteStarted(state, write);
  const result = await send({ key, uid: state.uid, generation: observation.generation, write });
  if (result.refused === undefined) recordResult(context, write, result);
  else recordPauseWriteError(state, write, result.refused, Date.now());
  return result.refused === undefined;
}

async function send(request: WritePausedRequest): Promise<WritePausedResult> {
  const summary = SUMMARIES[request.write.act];
  try {
    return await writePaused.executeWithOptions({ summary }, [request]);
  } catch (error) {
    if (!(error instanceof ActivityFailure)) throw error;
    const cause = error.cause?.message ?? error.message;
    return { written: {}, refused: `spec.updateStrategy.paused could not be written: ${cause}` };
  }
}

const SUMMARIES: Record<PauseWrite['act'], string> = {
  set: 'set spec.updateStrategy.paused',
  'take-back': 'clear spec.updateStrategy.paused',
  forget: 'remove the holdfast.dev/paused-at annotation',
};

/** Always reconciles again: either this write or a conflicting one changed the object. */
function recordResult(
  { state, pending }: WorkloadContext,
  write: PauseWrite,
  { pausedAt, written }: WritePausedResult,
): void {
  clearPauseWriteError(state);
  raiseFence(state, written);
  const isDone = (write.act === 'set') === (pausedAt === write.mark);
  if (isDone) recordPauseWritten(state, write);
  pending.requestReconcile();
}
