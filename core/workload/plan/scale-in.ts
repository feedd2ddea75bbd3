/** Turns chosen pods into moves, subject to their lifecycle hook and the budget. */
import {
  buildHookFailureBlocker,
  buildMarkMove,
  buildMoveBase,
  collectDecisions,
  evaluatePodHook,
  type GuardedOperation,
  type MarkPurpose,
  type PodDecision,
  planPendingHook,
} from './hooks/lifecycle-hooks.ts';
import type { PartialPlan } from './kind-planner.ts';
import type { PodView } from './pod-view.ts';
import type { PlanSnapshot } from './snapshot.ts';
import type { Move } from './types.ts';

/** A move that must pass a lifecycle hook first. */
interface GuardedMove extends GuardedOperation {
  markReason: string;
  /** The move needs no budget. */
  isFree: boolean;
  /** Built lazily, because most chosen pods of a large workload are still waiting for budget. */
  move: () => Move;
}

/** Returns the move if the hook and the budget allow it. Otherwise starts the hook or waits. */
export function planGuardedMove(snapshot: PlanSnapshot, view: PodView, guarded: GuardedMove): PodDecision {
  const { purpose, markReason, isFree, move } = guarded;
  const hook = evaluatePodHook(snapshot, view, guarded);
  const { budget } = snapshot;
  switch (hook.state) {
    case 'exempt':
    case 'passed': {
      const granted = isFree || (view.mark === undefined ? budget.take(view) : budget.takeReserved(view));
      return granted ? { move: move() } : {};
    }
    case 'unmarked':
      return view.mark !== undefined || budget.take(view)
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

/** Plans the deletion of one pod, either for scale-in or to recreate it at the target revision. */
export function planPodDeletion(
  snapshot: PlanSnapshot,
  view: PodView,
  purpose: MarkPurpose,
  reason: string,
): PodDecision {
  const isFree = purpose.kind === 'scale-in' && !view.isServing;
  const cause = purpose.kind === 'update' ? ({ cause: 'update' } as const) : {};
  const move = (): Move => ({ act: 'delete', ...buildMoveBase(view, reason), spends: view.isServing, ...cause });
  return planGuardedMove(snapshot, view, { purpose, isInPlace: false, markReason: reason, isFree, move });
}

interface ScaleInPlan extends PartialPlan {
  /** The number of deletes that are waiting only for budget. */
  waitingForBudget: number;
}

export function planScaleIn(
  snapshot: PlanSnapshot,
  views: PodView[],
  getReason: (view: PodView) => string,
): ScaleInPlan {
  const decisions = views.map((view) => planPodDeletion(snapshot, view, { kind: 'scale-in' }, getReason(view)));
  return {
    waitingForBudget: decisions.filter(({ move, blocker }) => move === undefined && blocker === undefined).length,
    ...collectDecisions(decisions),
  };
}

/**
 * Deletes Failed and Succeeded pods after their backoff, without running hooks. Other creates do not wait for this
 * backoff.
 */
export function planTerminalDeletes({ input }: PlanSnapshot, views: PodView[]): Move[] {
  if ((input.failures?.untilMs ?? 0) > input.nowMs) return [];
  return views.map((view) => {
    const detail = view.pod.status?.reason ?? view.pod.status?.phase ?? 'Failed';
    return {
      act: 'delete',
      ...buildMoveBase(view, `it will not run again (${detail})`),
      spends: false,
      cause: 'failed',
    };
  });
}
