/**
 * Decides whether a status must be replaced at once, although writes are rate-limited while pods move. Scripts and Releases
 * act on a pause or a failure that they read, and only an abort in the status outlives Temporal's database.
 */
import type { GameWorkloadStatus } from '../../../crds/game-workload.ts';
import { factsOf, isAborted } from '../../reasons.ts';
import type { RolloutView } from '../../rollout/types.ts';
import type { Blocker } from '../plan/types.ts';

/** Without `blockers`, only the state of the rollout is compared. */
export function isStatusMisleading(
  status: GameWorkloadStatus,
  view: RolloutView | null,
  blockers?: readonly Blocker[],
): boolean {
  if (blockers !== undefined && hasHookFailure(status.conditions ?? []) && !hasHookFailure(blockers)) return true;
  return view !== null && (isAborted(status) !== (view.phase === 'Aborted') || showsEndedPause(status, view));
}

const hasHookFailure = (causes: readonly { reason?: string }[]): boolean =>
  causes.some(({ reason }) => factsOf(reason).isPodHookFailure);

function showsEndedPause({ pauseConditions, currentStepIndex }: GameWorkloadStatus, view: RolloutView): boolean {
  const reason = pauseConditions?.[0]?.reason;
  if (!factsOf(reason).isHalt) return false;
  return reason !== view.pause?.reason || (currentStepIndex ?? view.stepIndex) !== view.stepIndex;
}
