/** The order in which a GameDeployment deletes pods on scale-in. A GameStatefulSet deletes from the highest ordinal down. */
import { countBy } from '../../util/count-by.ts';
import { costSignOf, getNodeCost } from './deletion-cost.ts';
import { longestReadyLast, toScore } from './pod-comparators.ts';
import { isAwaitingPostUpdateHook, type PodView } from './pod-view.ts';
import type { PlanInput } from './types.ts';

interface SortKeys {
  view: PodView;
  priority: number;
  unhealthyScore: number;
  nodeCost: number;
  podCost: number;
}

const compareKeys = (a: SortKeys, b: SortKeys): number =>
  b.priority - a.priority ||
  b.unhealthyScore - a.unhealthyScore ||
  a.nodeCost - b.nodeCost ||
  a.podCost - b.podCost ||
  Number(a.view.isAvailable) - Number(b.view.isAvailable);

interface ScaleInContext {
  input: PlanInput;
  /** The active pods that are not already chosen, including the candidates. */
  remaining: readonly PodView[];
  /** Set for a fleet. */
  claimed?: readonly PodView[];
}

/**
 * Returns the pods in deletion order. Each rule breaks the ties left by the previous one:
 *
 * 1. Higher `getPriority` first. game-deployment/scale-in.ts uses it to keep its earlier choices.
 * 2. Unscheduled, then Pending, then not ready, then awaiting the post-update hook.
 * 3. Lower node deletion cost first.
 * 4. Lower pod deletion cost first, or higher if the workload's sort method is `descend`.
 * 5. Not yet available before available.
 * 6. From the zone with the most pods, then from the node with the most. A fleet empties nodes instead.
 * 7. Ready for a shorter time first, then newer first.
 * 8. Lower UID first, to make the order deterministic.
 */
export function sortForScaleIn(
  views: readonly PodView[],
  getPriority: (view: PodView) => number,
  context: ScaleInContext,
): PodView[] {
  const { input, remaining, claimed } = context;
  const sign = costSignOf(input.workload);
  // Compute the sort keys once per pod, not once per comparison: a workload can have thousands of pods.
  const keyed = views.map(
    (view): SortKeys => ({
      view,
      priority: getPriority(view),
      unhealthyScore: toScore(!view.isScheduled, view.isPending, !view.isReady, isAwaitingPostUpdateHook(view)),
      nodeCost: getNodeCost(input.nodes[view.pod.spec.nodeName ?? '']),
      podCost: sign * view.deletionCost,
    }),
  );
  keyed.sort((a, b) => compareKeys(a, b) || longestReadyLast(a.view, b.view));
  const ties: PodView[][] = [];
  for (const [index, keys] of keyed.entries()) {
    if (index === 0 || compareKeys(keyed[index - 1]!, keys) !== 0) ties.push([]);
    ties.at(-1)!.push(keys.view);
  }
  return claimed ? orderToEmptyNodes(ties, remaining, claimed) : orderBySpread(ties, context);
}

const nodeOf = ({ pod }: PodView): string => pod.spec.nodeName ?? '';

/** Takes the pods of one node after another, from the node with the fewest claimed pods, and then the fewest others. */
function orderToEmptyNodes(
  groups: readonly PodView[][],
  remaining: readonly PodView[],
  claimed: readonly PodView[],
): PodView[] {
  const byCount = (views: readonly PodView[]) => {
    const byNode = Map.groupBy(views, nodeOf);
    return (a: PodView, b: PodView): number =>
      (byNode.get(nodeOf(a))?.length ?? 0) - (byNode.get(nodeOf(b))?.length ?? 0);
  };
  const [byClaimed, byRemaining] = [byCount(claimed), byCount(remaining)];
  return groups.flatMap((group) =>
    group.toSorted((a, b) => byClaimed(a, b) || byRemaining(a, b) || nodeOf(a).localeCompare(nodeOf(b))),
  );
}

/** Returns a function that takes pods away, each from the fullest node or zone at its turn. Ties keep their order. */
function fullestFirst({ input, remaining }: ScaleInContext, kind: 'nodes' | 'zones'): (views: PodView[]) => PodView[] {
  const domainOf = kind === 'nodes' ? nodeOf : (view: PodView) => input.nodes[nodeOf(view)]?.zone ?? '';
  const counts = countBy(remaining, domainOf);
  return (views) => {
    const ranked = views.map((view) => {
      const domain = domainOf(view);
      const count = counts.get(domain) ?? 0;
      counts.set(domain, count - 1);
      return { view, count };
    });
    return ranked.sort((a, b) => b.count - a.count).map(({ view }) => view);
  };
}

/**
 * Orders equal scale-in candidates so that the pods that stay are spread over zones, and then over nodes. `groups` are
 * in deletion order, and only the order within each changes. `remaining` includes their pods.
 */
function orderBySpread(groups: readonly PodView[][], context: ScaleInContext): PodView[] {
  const [byNode, byZone] = [fullestFirst(context, 'nodes'), fullestFirst(context, 'zones')];
  return groups.flatMap((group) => byZone(byNode(group)));
}
