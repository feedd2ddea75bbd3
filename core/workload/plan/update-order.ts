import { getPodCost } from './deletion-cost.ts';
import { yieldsToEmptyPods } from './occupied-pods.ts';
import { isNotReady, isPending, isUnscheduled, longestReadyLast, scoreByCriteria } from './pod-comparators.ts';
import { isAwaitingPostUpdateHook, type PodView } from './pod-view.ts';
import type { PlanSnapshot } from './snapshot.ts';
import { isInGracePeriodFor } from './updates.ts';

/**
 * Returns a GameDeployment's pods in update order. Pods whose update has started or that were already chosen come
 * first, then superseded revisions, then unhealthy pods, then those with the lowest deletion cost. Occupied pods come
 * last. A partition therefore keeps the occupied, healthiest and costliest pods.
 */
export function sortForUpdate(views: PodView[], { stable, target, input }: PlanSnapshot): PodView[] {
  const criteria = [
    (view: PodView) => isInGracePeriodFor(view, target),
    (view: PodView) => !yieldsToEmptyPods(view),
    ({ mark }: PodView) => mark?.kind === 'update',
    (view: PodView) => view.isChosenByBcs,
    ({ stage }: PodView) => stage.stage === 'grace',
    ({ resize }: PodView) => resize?.revision === target,
    // Such a pod holds a slot of the budget, which the pods behind it may need.
    isAwaitingPostUpdateHook,
    ({ revision }: PodView) => revision !== stable,
    ({ isBroken, isServing }: PodView) => isBroken && !isServing,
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
