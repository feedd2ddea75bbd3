import { isNotReady, isPending, isUnscheduled, longestReadyLast, scoreByCriteria } from './pod-comparators.ts';
import { isAwaitingPostUpdateHook, type PodView } from './pod-view.ts';
import { isInGracePeriodFor } from './updates.ts';

/**
 * Returns a GameDeployment's pods in update order. Pods whose update has started or that were already chosen come
 * first, then superseded revisions, then unhealthy pods. The healthiest pods come last, so they are the ones that a
 * partition keeps.
 */
export function sortForUpdate(views: PodView[], { stable, target }: { stable: string; target: string }): PodView[] {
  const criteria = [
    (view: PodView) => isInGracePeriodFor(view, target),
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
  const keyed = views.map((view) => ({ view, score: scoreByCriteria(view, criteria) }));
  keyed.sort((a, b) => b.score - a.score || longestReadyLast(a.view, b.view));
  return keyed.map(({ view }) => view);
}
