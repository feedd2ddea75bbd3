/** Finds what a plan keeps waiting for, although it is unlikely to end without a person. */
import { findPodTrouble, type PodTrouble, STUCK_AFTER_MS } from '../../pods/trouble.ts';
import type { PodView } from './pod-view.ts';
import type { PlanSnapshot } from './snapshot.ts';
import type { Blocker } from './types.ts';

/** A draining pod may refuse traffic on purpose, and during an in-place update Holdfast itself keeps a pod unready. */
const isTakenOut = ({ mark, stage: { stage }, pod }: PodView): boolean =>
  mark !== undefined ||
  stage === 'grace' ||
  (stage !== 'none' && pod.status?.containerStatuses?.every(({ ready }) => ready) === true);

export function findTrouble(snapshot: PlanSnapshot, blockers: readonly Blocker[], isReached: boolean): PodTrouble {
  const { input, unavailable, target } = snapshot;
  const refusal = blockers.find(({ reason }) => reason === 'PodCreateFailed' || reason === 'MoveRefused');
  if (refusal !== undefined) return { trouble: { reason: refusal.reason, message: refusal.message } };
  // Only a pod that has outlived its grace period has a time.
  const overdue = blockers.find(({ reason, hasTime }) => reason === 'PodTerminating' && hasTime);
  const overdueAtMs = (overdue?.sinceMs ?? Number.POSITIVE_INFINITY) + STUCK_AFTER_MS;
  if (overdue !== undefined && overdueAtMs <= input.nowMs)
    return { trouble: { reason: overdue.reason, message: overdue.message } };
  const wanted = input.allowance === null ? input.updateRevision : target;
  // A failing pod that is about to be replaced must not make the fix look failed. One on a lost node holds up that fix.
  const isKept = (view: PodView): boolean =>
    view.revision === wanted || isReached || (view.isScheduled && !view.isNodeReady);
  const pods = unavailable.filter((view) => isKept(view) && !isTakenOut(view)).map(({ pod }) => pod);
  const found = findPodTrouble(pods, input.workload.status?.conditions, input.nowMs);
  return overdue === undefined
    ? found
    : { ...found, recheckAtMs: Math.min(overdueAtMs, found.recheckAtMs ?? overdueAtMs) };
}
