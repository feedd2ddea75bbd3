import { healthiestLast, isNotReady, isPending, isUnscheduled, placeOf } from './pod-comparators.ts';
import type { PodView } from './pod-view.ts';
import { isInGraceFor } from './updates.ts';

/**
 * Returns a GameDeployment's pods in update order. Pods whose update has started or that were already chosen come
 * first, then superseded revisions, then unhealthy pods. The healthiest pods come last, so they are the ones that a
 * partition keeps.
 */
export function inUpdateOrder(views: PodView[], { stable, target }: { stable: string; target: string }): PodView[] {
  const criteria = [
    (view: PodView) => isInGraceFor(view, target),
    ({ mark }: PodView) => mark?.kind === 'update',
    (view: PodView) => view.isChosenBefore,
    ({ stage }: PodView) => stage.stage === 'grace',
    ({ revision }: PodView) => revision !== stable,
    ({ isBroken, isServing }: PodView) => isBroken && !isServing,
    ...[isUnscheduled, isPending, isNotReady],
    ({ isAvailable }: PodView) => !isAvailable,
  ];
  const keyed = views.map((view) => ({ view, score: placeOf(view, criteria) }));
  keyed.sort((a, b) => b.score - a.score || healthiestLast(a.view, b.view));
  return keyed.map(({ view }) => view);
}
