/** The order in which a GameDeployment deletes pods on scale-in. A GameStatefulSet deletes from the highest ordinal down. */
import { COST_SORT_METHOD_ANNOTATION, POD_DELETION_COST_ANNOTATION } from '../../well-known-keys.ts';
import { healthiestLast, isNotReady, isPending, isUnscheduled, placeOf } from './pod-comparators.ts';
import type { PodView } from './pod-view.ts';
import type { NodeFacts } from './types.ts';

/** Small goes first; a missing or invalid cost comes last in either direction. */
function costOf(text: string | undefined, descend = false): number {
  const cost = text === undefined || text.trim() === '' ? Number.NaN : Number(text);
  if (!Number.isFinite(cost)) return Number.POSITIVE_INFINITY;
  return descend ? -cost : cost;
}

/** Where costs of pods and nodes stand. */
interface Costs {
  annotations: Record<string, string> | undefined;
  nodes: Record<string, NodeFacts>;
}

/**
 * First is given up first: the highest rank, unscheduled, Pending, not ready, node cost, pod cost, ready most recently, newest,
 * uid. Each pod is asked once: a large workload has thousands to sort.
 */
export function inScaleInOrder(
  views: readonly PodView[],
  rankOf: (view: PodView) => number,
  { annotations, nodes }: Costs,
): PodView[] {
  const descend = annotations?.[COST_SORT_METHOD_ANNOTATION] === 'descend';
  const questions = [isUnscheduled, isPending, isNotReady];
  const placed = views.map((view) => ({
    view,
    rank: rankOf(view),
    place: placeOf(view, questions),
    nodeCost: costOf(nodes[view.pod.spec.nodeName ?? '']?.deletionCost),
    podCost: costOf(view.pod.metadata.annotations?.[POD_DELETION_COST_ANNOTATION], descend),
  }));
  placed.sort(
    (a, b) =>
      b.rank - a.rank ||
      b.place - a.place ||
      // Both may be infinite: their difference is NaN, and says no more than 0.
      a.nodeCost - b.nodeCost ||
      a.podCost - b.podCost ||
      healthiestLast(a.view, b.view),
  );
  return placed.map(({ view }) => view);
}
