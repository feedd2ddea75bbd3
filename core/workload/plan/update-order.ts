import { resizeOf } from '../../pods/in-place/diff.ts';
import { conditionOf } from '../../pods/predicates.ts';
import { costSignOf } from './deletion-cost.ts';
import { yieldsToEmptyPods } from './occupied-pods.ts';
import { longestReadyLast, toScore } from './pod-comparators.ts';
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
  const score = (view: PodView): number =>
    toScore(
      isInGracePeriodFor(view, target),
      !unfit.has(view),
      !yieldsToEmptyPods(view),
      view.mark?.kind === 'update',
      view.isChosenByBcs,
      view.stage.stage === 'grace',
      view.resize?.revision === target,
      // Such a pod holds a slot of the budget, which the pods behind it may need.
      isAwaitingPostUpdateHook(view),
      view.revision !== stable,
      isDown(view),
      !view.isScheduled,
      view.isPending,
      !view.isReady,
      !view.isAvailable,
    );
  const sign = costSignOf(input.workload);
  const keyed = views.map((view) => ({ view, score: score(view), cost: sign * view.deletionCost }));
  keyed.sort((a, b) => b.score - a.score || a.cost - b.cost || longestReadyLast(a.view, b.view));
  return keyed.map(({ view }) => view);
}
