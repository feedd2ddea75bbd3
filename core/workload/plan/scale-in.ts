/** Turns chosen pods into moves, subject to their lifecycle hook and the budget. */

import {
  buildHookFailureBlocker,
  buildMarkMove,
  buildMoveBase,
  collectDecisions,
  evaluatePodHook,
  type GuardedOperation,
  lastsUntilEmpty,
  type MarkPurpose,
  onlyWaits,
  type PodDecision,
  planPendingHook,
} from './hooks/lifecycle-hooks.ts';
import type { PartialPlan, PodSelection } from './kind-planner.ts';
import { isOnlyWaiting, yieldsToEmptyPods } from './occupied-pods.ts';
import { isAwaitingPostUpdateHook, isRestartPending, isUndisrupted, type PodView } from './pod-view.ts';
import type { PlanSnapshot } from './snapshot.ts';
import type { Move } from './types.ts';

/** A move that must pass a lifecycle hook first. */
interface GuardedMove extends GuardedOperation {
  markReason: string;
  /** The move needs no budget. */
  isFree: boolean;
  /** Neither does its hook. */
  isSpare?: boolean;
  /** Built lazily, because most chosen pods of a large workload are still waiting for budget. */
  move: () => Move;
}

/** Each wait polls and writes its status. A pod without one loses nothing, because its label shows when it is empty. */
const MAX_WAITS = 10;

function takeSlotForHook(snapshot: PlanSnapshot, view: PodView, purpose: MarkPurpose): boolean {
  const { budget } = snapshot;
  const isWait = view.mayBeOccupied && lastsUntilEmpty(snapshot, purpose);
  if (view.mark !== undefined) return isWait || !isOnlyWaiting(view) || budget.take(view);
  return isWait && view.isAvailable && yieldsToEmptyPods(view)
    ? budget.takeWait(onlyWaits(snapshot, purpose) ? MAX_WAITS : undefined)
    : budget.take(view);
}

/** Returns the move if the hook and the budget allow it. Otherwise starts the hook or waits. */
export function planGuardedMove(snapshot: PlanSnapshot, view: PodView, guarded: GuardedMove): PodDecision {
  const { purpose, markReason, isFree, isSpare = false, move } = guarded;
  const hook = evaluatePodHook(snapshot, view, guarded);
  const { budget } = snapshot;
  switch (hook.state) {
    case 'exempt':
    case 'passed': {
      const granted = isFree || isSpare || (view.mark === undefined ? budget.take(view) : budget.takeReserved(view));
      return granted ? { move: move() } : {};
    }
    case 'unmarked':
      return isSpare || takeSlotForHook(snapshot, view, purpose)
        ? { move: buildMarkMove(snapshot, view, purpose, markReason) }
        : {};
    case 'waiting':
      return view.mark === undefined ? {} : planPendingHook(snapshot, view, view.mark, hook);
    case 'failed':
      return { blocker: { reason: 'GateFailed', ...buildHookFailureBlocker(snapshot, view, view.mark, hook) } };
    case 'blocked':
      return { blocker: hook.blocker };
  }
}

function buildDeletion(view: PodView, purpose: MarkPurpose, reason: string): GuardedMove {
  const isFree = purpose.kind === 'scale-in' && !view.isServing;
  const cause = purpose.kind === 'update' ? ({ cause: 'update' } as const) : {};
  const move = (): Move => ({ act: 'delete', ...buildMoveBase(view, reason), spends: view.isServing, ...cause });
  return { purpose, isInPlace: false, markReason: reason, isFree, move };
}

/** Plans the deletion of one pod, either for scale-in or to recreate it at the target revision. */
export function planPodDeletion(
  snapshot: PlanSnapshot,
  view: PodView,
  purpose: MarkPurpose,
  reason: string,
): PodDecision {
  return planGuardedMove(snapshot, view, buildDeletion(view, purpose, reason));
}

/**
 * Finds the chosen pods that are serving but not yet available, and that can go without waiting for minReadySeconds.
 * Deleting them leaves the available pods untouched, and at least `replicas - maxUnavailable` pods serving.
 */
function findSparePods({ active, limits }: PlanSnapshot, chosen: PodView[]): ReadonlySet<PodView> {
  const young = chosen.filter((view) => view.isServing && !view.isAvailable && !isRestartPending(view));
  if (young.length === 0) return new Set();
  const leaving = new Set(chosen);
  const holdsSlot = (view: PodView) => view.mark !== undefined || isAwaitingPostUpdateHook(view);
  const staying = active.filter(
    (view) => !leaving.has(view) && !holdsSlot(view) && isUndisrupted({ ...view, isAvailable: view.isServing }),
  );
  const shortfall = Math.max(0, limits.replicas - limits.maxUnavailable - staying.length);
  return new Set(young.slice(0, Math.max(0, young.length - shortfall)));
}

interface ScaleInPlan extends PartialPlan {
  /** The number of deletes that are waiting only for budget. */
  waitingForBudget: number;
}

export function planScaleIn(
  snapshot: PlanSnapshot,
  { now: views, costly }: PodSelection,
  getReason: (view: PodView) => string,
): ScaleInPlan {
  const setAside = new Set(views.length === 0 ? [] : snapshot.setAside);
  const spare = findSparePods(
    snapshot,
    views.filter((view) => !setAside.has(view)),
  );
  const decisions = views.map((view) => {
    const deletion = buildDeletion(view, { kind: 'scale-in' }, getReason(view));
    const decision = planGuardedMove(snapshot, view, { ...deletion, isSpare: spare.has(view) || setAside.has(view) });
    const { move } = decision;
    // Only the pod's first move has the flag, so that there is one warning.
    const isCostly = costly?.has(view) && view.mark === undefined && move !== undefined && move.act !== 'create';
    return isCostly ? { ...decision, move: { ...move, isCostly } } : decision;
  });
  // Nothing waits for the hook of a pod that is not a replica. It can run for as long as a match.
  const reported = decisions.filter(
    ({ blocker }, index) => blocker?.reason !== 'GateWaiting' || !setAside.has(views[index]!),
  );
  return {
    waitingForBudget: decisions.filter(({ move, blocker }) => move === undefined && blocker === undefined).length,
    ...collectDecisions(reported),
  };
}
