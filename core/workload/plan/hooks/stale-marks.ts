/** Removes marks that are no longer needed, and fences unresolved writes (docs/write-protocol.md). */

import type { GameWorkload } from '../../../../crds/game-workload.ts';
import { advanceStop } from '../../../game-stop/advance.ts';
import { isInService, isMidUpdateMark } from '../../../game-stop/server.ts';
import { releasedOrdinalsOf } from '../../../pods/held-ordinals.ts';
import type { PodSelection } from '../kind-planner.ts';
import { waitsWithoutSlot } from '../occupied-pods.ts';
import { isOnUnreachableNode, isServingMidUpdate, isStuck, type PodView } from '../pod-view.ts';
import type { PlanSnapshot } from '../snapshot.ts';
import type { Move, PlanInput } from '../types.ts';
import {
  areUpdatesHalted,
  createDiffLookup,
  isInGracePeriodFor,
  isRestartedOrRecreated,
  type UpdatePlan,
} from '../updates.ts';
import { buildMoveBase, hasHookSucceeded } from './lifecycle-hooks.ts';

/** After a workflow loses its state, it cannot tell which marks are valid until the rollout resends the allowance. */
const isAwaitingAllowance = ({
  allowance,
  updateRevision,
  stableRevision,
  workload,
}: PlanInput<GameWorkload>): boolean =>
  allowance === null && (updateRevision !== stableRevision || releasedOrdinalsOf(workload.status).length > 0);

/** The results of the earlier planning stages. */
interface PlanSoFar {
  toDelete: PodSelection;
  update: UpdatePlan;
  /** The UIDs of the pods that other moves write to. */
  moving: Set<string>;
  /** The number of deletes that are waiting only for budget. */
  waitingForBudget: number;
}

/** Counts the partly updated pods whose next container is waiting only for budget. */
function countWaitingContainers({ updating, revisions }: PlanSnapshot, { toDelete, moving }: PlanSoFar): number {
  const isWaiting = (view: PodView) =>
    isServingMidUpdate(view) &&
    !isMidUpdateMark(view, view.mark) &&
    revisions.has(view.revision) &&
    !moving.has(view.uid);
  const deleting = new Set(toDelete.now);
  return updating.filter((view) => isWaiting(view) && !deleting.has(view)).length;
}

/** Returns the pods that are chosen, but may not start in this plan. */
export function filterIdle({ toDelete, update }: Pick<PlanSoFar, 'toDelete' | 'update'>, views: PodView[]): PodView[] {
  const [chosen, now] = [new Set(toDelete.chosen), new Set(toDelete.now)];
  return views.filter((view) => update.idle.has(view.uid) || (chosen.has(view) && !now.has(view)));
}

/**
 * Finds the idle marked pods that must release their budget slot to a surplus or partly updated pod. Otherwise the two
 * would deadlock under OrderedReady, and a pause would block scaling and updates in progress. Their hooks run again
 * later.
 */
function findPodsYieldingBudget(snapshot: PlanSnapshot, plan: PlanSoFar): PodView[] {
  const { budget } = snapshot;
  const marked = filterIdle(plan, snapshot.marked).filter((view) => isInService(view) && !waitsWithoutSlot(view));
  if (marked.length === 0 || marked.length + budget.free < 1) return [];
  const waitingForBudget = plan.waitingForBudget + countWaitingContainers(snapshot, plan);
  return waitingForBudget === 0 ? [] : marked.slice(0, Math.max(0, waitingForBudget - budget.free));
}

/** A hook's success goes stale if the pod is not moved soon, because players may return. */
const filterHookSucceeded = (snapshot: PlanSnapshot, views = snapshot.marked) =>
  views.filter((view) => hasHookSucceeded(snapshot, view));

/**
 * Finds the pods whose hook succeeded but whose update may be delayed for hours or days: updates are halted, or a pod
 * is stuck or unreachable.
 */
function findStaleHookResults(snapshot: PlanSnapshot, { update, toDelete }: PlanSoFar): PodView[] {
  const isBlocking = (view: PodView) => isOnUnreachableNode(view) || isStuck(view, snapshot.input.nowMs);
  if (!areUpdatesHalted(snapshot) && !snapshot.hold.isLasting && !snapshot.active.some(isBlocking)) return [];
  const idle = snapshot.marked.filter(({ uid, mark }) => mark.kind === 'update' && update.idle.has(uid));
  const deleting = new Set(toDelete.chosen);
  // Such an update is about to finish, and its patch needs the result.
  const isFinishing = (view: PodView): boolean => isInGracePeriodFor(view, snapshot.target);
  return filterHookSucceeded(snapshot, idle).filter((view) => !deleting.has(view) && !isFinishing(view));
}

/** Returns the pods that lose their mark although they are still chosen, each with the reason. */
const findRevokedMarks = (snapshot: PlanSnapshot, plan: PlanSoFar): ReadonlyMap<PodView, string> =>
  new Map([
    ...findStaleHookResults(snapshot, plan).map(
      (view) => [view, 'its hook result would be stale when updates resume'] as const,
    ),
    ...findPodsYieldingBudget(snapshot, plan).map((view) => [view, 'another pod needs its budget slot first'] as const),
  ]);

/**
 * Unmarks the pods that are no longer chosen for deletion or update. While updates are halted, a pod keeps its mark
 * until its hook succeeds.
 */
export function planUnmarks(snapshot: PlanSnapshot, plan: PlanSoFar): Move[] {
  if (snapshot.marked.length === 0) return [];
  const { toDelete, update, moving } = plan;
  const deleting = new Set(toDelete.chosen);
  const revoked = findRevokedMarks(snapshot, plan);
  const diffOf = createDiffLookup(snapshot);
  const isDue = (view: PodView): boolean =>
    !update.idle.has(view.uid) && isRestartedOrRecreated(snapshot, diffOf(view));
  const untouched = snapshot.marked.filter(({ uid }) => !moving.has(uid));
  return untouched.flatMap((view): Move[] => {
    const { mark } = view;
    if (mark.kind === 'update' && isAwaitingAllowance(snapshot.input)) return [];
    if (advanceStop(view).next === 'rest') return [];
    // The hook of a canceled scale-in must not go on, unless an update is about to stop the pod.
    const isStale = mark.kind === 'update' ? mark.revision !== snapshot.target : !deleting.has(view) && !isDue(view);
    const isChosen = deleting.has(view) || update.chosen.has(view.uid);
    if (isChosen && !isStale && !revoked.has(view)) return [];
    return [unmark(view, revoked.get(view) ?? 'it is no longer chosen')];
  });
}

/** Discards successful hook results, including those for scale-in, while the workload is suspended. */
export function planFrozenUnmarks(snapshot: PlanSnapshot): Move[] {
  return filterHookSucceeded(snapshot).map((view) =>
    unmark(view, 'its hook result would be stale when the suspension ends'),
  );
}

const unmark = (view: PlanSnapshot['marked'][number], reason: string): Move => ({
  act: 'unmark',
  ...buildMoveBase(view, reason),
  hookRun: view.mark.hookRun,
});

/** Fences each unresolved write, unless another move of this plan changes the pod's resourceVersion anyway. */
export function planFences(snapshot: PlanSnapshot, moving: Set<string>): Move[] {
  return snapshot.withUnresolvedWrite
    .filter(({ uid }) => !moving.has(uid))
    .map((view) => ({ act: 'fence', ...buildMoveBase(view, `an earlier ${view.unresolved.act} got no response`) }));
}
