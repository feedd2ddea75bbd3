/** Decides whether the workflow must see an observation before any more of its moves are applied. */
import { hasNewUrgentBlocker } from '../../core/workload/plan/wave.ts';
import { progressScore } from '../../core/workload/progress.ts';
import { findRolloutBlocker } from '../../core/workload/rollout-notifications.ts';
import type { ApplyWavesRequest, WorkloadObservation } from './types.ts';

/** One pass of the workflow clears each of these reasons, so the next `applyWaves` can make progress. */
export const needsWorkflow = (request: ApplyWavesRequest, observation: WorkloadObservation): boolean =>
  isSpecNew(request, observation) ||
  (observation.reached && !request.toldReached) ||
  hasNewUrgentBlocker(observation.blockers, request.toldBlocked) ||
  isRolloutBlockerOver(request, observation) ||
  isProgressDue(request, observation);

/** Also true for a workload that is gone, terminating or recreated, because it has no update revision. */
const isSpecNew = ({ handled, status }: ApplyWavesRequest, observation: WorkloadObservation): boolean =>
  observation.updateRevision !== status.updateRevision ||
  observation.generation !== handled.generation ||
  observation.triggers !== handled.triggers;

const isRolloutBlockerOver = ({ rolloutBlocker }: ApplyWavesRequest, observation: WorkloadObservation): boolean =>
  Boolean(rolloutBlocker) && rolloutBlocker !== findRolloutBlocker(observation)?.reason;

/** With a progress deadline, the workflow also needs a first observation to compare later ones with. */
function isProgressDue(
  { progress, needsProgressBaseline }: ApplyWavesRequest,
  { spec, counts, asOfMs }: WorkloadObservation,
): boolean {
  if (needsProgressBaseline === true) return spec.progressDeadlineSeconds !== undefined;
  return progress !== undefined && progressScore(counts) > progress.stages && asOfMs >= progress.fromMs;
}
