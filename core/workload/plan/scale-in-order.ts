/** The order in which a GameDeployment deletes pods on scale-in. A GameStatefulSet deletes from the highest ordinal down. */
import { COST_SORT_METHOD_ANNOTATION, POD_DELETION_COST_ANNOTATION } from '../../well-known-keys.ts';
import { isNotReady, isPending, isUnscheduled, longestReadyLast, scoreByCriteria } from './pod-comparators.ts';
import { isAwaitingPostUpdateHook, type PodView } from './pod-view.ts';
import type { NodeSummary } from './types.ts';

/** Parses a deletion cost into an ascending sort key. A missing or invalid cost sorts last in either direction. */
function parseCost(text: string | undefined, isDescending = false): number {
  const cost = text === undefined || text.trim() === '' ? Number.NaN : Number(text);
  if (!Number.isFinite(cost)) return Number.POSITIVE_INFINITY;
  return isDescending ? -cost : cost;
}

interface CostSources {
  /** The workload's annotations, which set the sort direction for pod costs. */
  annotations: Record<string, string> | undefined;
  /** The nodes by name, with their deletion costs. */
  nodes: Record<string, NodeSummary>;
}

/**
 * Returns the pods in deletion order. Each rule breaks the ties left by the previous one:
 *
 * 1. Higher `getPriority` first. game-deployment/scale-in.ts uses it to keep its earlier choices.
 * 2. Unscheduled before scheduled.
 * 3. Pending before running.
 * 4. Not ready before ready, then awaiting the post-update hook before in service.
 * 5. Lower node deletion cost first.
 * 6. Lower pod deletion cost first, or higher if the workload's sort method is `descend`.
 * 7. Ready for a shorter time first.
 * 8. Newer first.
 * 9. Lower UID first, to make the order deterministic.
 */
export function sortForScaleIn(
  views: readonly PodView[],
  getPriority: (view: PodView) => number,
  { annotations, nodes }: CostSources,
): PodView[] {
  const isDescending = annotations?.[COST_SORT_METHOD_ANNOTATION] === 'descend';
  const unhealthyCriteria = [isUnscheduled, isPending, isNotReady, isAwaitingPostUpdateHook];
  // Compute the sort keys once per pod, not once per comparison: a workload can have thousands of pods.
  const keyed = views.map((view) => ({
    view,
    priority: getPriority(view),
    unhealthyScore: scoreByCriteria(view, unhealthyCriteria),
    nodeCost: parseCost(nodes[view.pod.spec.nodeName ?? '']?.deletionCost),
    podCost: parseCost(view.pod.metadata.annotations?.[POD_DELETION_COST_ANNOTATION], isDescending),
  }));
  keyed.sort(
    (a, b) =>
      b.priority - a.priority ||
      b.unhealthyScore - a.unhealthyScore ||
      // Two missing costs give Infinity - Infinity = NaN, which is falsy and so counts as a tie.
      a.nodeCost - b.nodeCost ||
      a.podCost - b.podCost ||
      longestReadyLast(a.view, b.view),
  );
  return keyed.map(({ view }) => view);
}
