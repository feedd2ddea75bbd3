import { resizeOf } from '../../pods/in-place/diff.ts';
import { conditionOf } from '../../pods/predicates.ts';
import { getPodCost } from './deletion-cost.ts';
import { yieldsToEmptyPods } from './occupied-pods.ts';
import { isNotReady, isPending, isUnscheduled, longestReadyLast, scoreByCriteria } from './pod-comparators.ts';
import { isAwaitingPostUpdateHook, isDown, type PodView } from './pod-view.ts';
import type { PlanSnapshot } from './snapshot.ts';
import { createDiffLookup, isInGracePeriodFor, isRecreated } from './updates.ts';

/** The pods that would be a canary without a node. A resize or a new pod may fit. Empty if they leave no budget for others. */
function findUnfitCanaries(views: PodView[], snapshot: PlanSnapshot): Set<PodView> {
  const { limits, stable, target } = snapshot;
  if (limits.partition === 0 || target === stable) return new Set();
  const waiting = views.filter(({ pod, isReady }) => !isReady && conditionOf(pod, 'PodScheduled')?.status === 'False');
  if (waiting.length >= limits.maxUnavailable) return new Set();
  const diffOf = createDiffLookup(snapshot);
  return new Set(waiting.filter((view) => !isRecreated(snapshot, diffOf(view)) && !resizeOf(diffOf(view))));
}

/**
 * Returns a GameDeployment's pods in update order. Pods whose update has started or that were already chosen come
 * first, then superseded revisions, then unhealthy pods, then those with the lowest deletion cost. Occupied pods come
 * last, but for unfit canaries. A partition therefore keeps the occupied, healthiest and costliest pods.
 */
export function sortForUpdate(views: PodView[], snapshot: PlanSnapshot): PodView[] {
  const { stable, target, input } = snapshot;
  const unfit = findUnfitCanaries(views, snapshot);
  const criteria = [
    (view: PodView) => isInGracePeriodFor(view, target),
    (view: PodView) => !unfit.has(view),
    (view: PodView) => !yieldsToEmptyPods(view),
    ({ mark }: PodView) => mark?.kind === 'update',
    (view: PodView) => view.isChosenByBcs,
    ({ stage }: PodView) => stage.stage === 'grace',
    ({ resize }: PodView) => resize?.revision === target,
    // Such a pod holds a slot of the budget, which the pods behind it may need.
    isAwaitingPostUpdateHook,
    ({ revision }: PodView) => revision !== stable,
    isDown,
    ...[isUnscheduled, isPending, isNotReady],
    ({ isAvailable }: PodView) => !isAvailable,
  ];
  const keyed = views.map((view) => ({
    view,
    score: scoreByCriteria(view, criteria),
    cost: getPodCost(view, input.workload),
  }));
  keyed.sort((a, b) => b.score - a.score || a.cost - b.cost || longestReadyLast(a.view, b.view));
  return keyed.map(({ view }) => view);
}
