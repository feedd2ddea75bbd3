/** Turns chosen pods into moves, subject to their lifecycle hook and the budget. */
import {
  awaitRun,
  failureOf,
  gateOfPod,
  gather,
  itemOf,
  markMove,
  type Passing,
  type Purpose,
  type Step,
} from './hooks/lifecycle-hooks.ts';
import type { Planned } from './kind-planner.ts';
import type { PodView } from './pod-view.ts';
import type { Situation } from './snapshot.ts';
import type { Move } from './types.ts';

/** A move that must pass a lifecycle hook first. */
interface GuardedMove extends Passing {
  markReason: string;
  /** The move needs no budget. */
  isFree: boolean;
  /** Built lazily, because most chosen pods of a large workload are still waiting for budget. */
  move: () => Move;
}

/** Returns the move if the hook and the budget allow it. Otherwise starts the hook or waits. */
export function throughGate(snapshot: Situation, view: PodView, guarded: GuardedMove): Step {
  const { purpose, markReason, isFree, move } = guarded;
  const hook = gateOfPod(snapshot, view, guarded);
  const { budget } = snapshot;
  switch (hook.state) {
    case 'exempt':
    case 'passed': {
      const granted = isFree || (view.mark === undefined ? budget.take(view) : budget.spendReserved(view));
      return granted ? { move: move() } : {};
    }
    case 'unmarked':
      return view.mark !== undefined || budget.take(view)
        ? { move: markMove(snapshot, view, purpose, markReason) }
        : {};
    case 'waiting':
      return view.mark === undefined ? {} : awaitRun(snapshot, view, view.mark, hook);
    case 'failed':
      return { blocker: { reason: 'GateFailed', ...failureOf(snapshot, view, view.mark, hook) } };
    case 'blocked':
      return { blocker: hook.blocker };
  }
}

/** Plans the deletion of one pod, either for scale-in or to recreate it at the target revision. */
export function giveUp(snapshot: Situation, view: PodView, purpose: Purpose, reason: string): Step {
  const isFree = purpose.kind === 'scale-in' && !view.isServing;
  const cause = purpose.kind === 'update' ? ({ cause: 'update' } as const) : {};
  const move = (): Move => ({ act: 'delete', ...itemOf(view, reason), spends: view.isServing, ...cause });
  return throughGate(snapshot, view, { purpose, isInPlace: false, markReason: reason, isFree, move });
}

interface ScaleInPlan extends Planned {
  /** The number of deletes that are waiting only for budget. */
  short: number;
}

export function planScaleIn(snapshot: Situation, views: PodView[], getReason: (view: PodView) => string): ScaleInPlan {
  const decisions = views.map((view) => giveUp(snapshot, view, { kind: 'scale-in' }, getReason(view)));
  return {
    short: decisions.filter(({ move, blocker }) => move === undefined && blocker === undefined).length,
    ...gather(decisions),
  };
}

/**
 * Deletes Failed and Succeeded pods after their backoff, without running hooks. Other creates do not wait for this
 * backoff.
 */
export function planTerminal({ input }: Situation, views: PodView[]): Move[] {
  if ((input.failures?.untilMs ?? 0) > input.nowMs) return [];
  return views.map((view) => {
    const detail = view.pod.status?.reason ?? view.pod.status?.phase ?? 'Failed';
    return { act: 'delete', ...itemOf(view, `it will not run again (${detail})`), spends: false, cause: 'failed' };
  });
}
