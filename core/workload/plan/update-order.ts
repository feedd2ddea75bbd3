import { healthiestLast, isNotReady, isPending, isUnscheduled, placeOf } from './pod-comparators.ts';
import type { PodView } from './pod-view.ts';
import { isInGraceFor } from './updates.ts';

/**
 * First is updated first: graces for the target that have begun, marked pods, those that an existing operator chose, other
 * graces, pods of superseded revisions (game-workloads §5, 8), broken, unavailable, and last the healthiest, which so stay
 * old under a partition. Each pod is asked once here, too.
 */
export function inUpdateOrder(views: PodView[], { stable, target }: { stable: string; target: string }): PodView[] {
  const questions = [
    (view: PodView) => isInGraceFor(view, target),
    ({ mark }: PodView) => mark?.kind === 'update',
    (view: PodView) => view.isChosenBefore,
    ({ stage }: PodView) => stage.stage === 'grace',
    ({ revision }: PodView) => revision !== stable,
    ({ isBroken, isServing }: PodView) => isBroken && !isServing,
    ...[isUnscheduled, isPending, isNotReady],
    ({ isAvailable }: PodView) => !isAvailable,
  ];
  const placed = views.map((view) => ({ view, place: placeOf(view, questions) }));
  placed.sort((a, b) => b.place - a.place || healthiestLast(a.view, b.view));
  return placed.map(({ view }) => view);
}
