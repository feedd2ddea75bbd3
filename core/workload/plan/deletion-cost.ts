/** Reads deletion costs as ascending sort keys. A missing or invalid cost sorts last in either direction. */
import type { GameWorkload } from '../../../crds/game-workload.ts';
import { COST_SORT_METHOD_ANNOTATION, POD_DELETION_COST_ANNOTATION } from '../../well-known-keys.ts';
import type { PodView } from './pod-view.ts';
import type { NodeSummary } from './types.ts';

/** Finite, so that the difference of two missing costs is 0. */
const LAST = Number.MAX_VALUE;

function parseCost(text: string | undefined, isReversed: boolean): number {
  const cost = text === undefined || text.trim() === '' ? Number.NaN : Number(text);
  if (!Number.isFinite(cost)) return LAST;
  return isReversed ? -cost : cost;
}

export const getNodeCost = (node: NodeSummary | undefined): number => parseCost(node?.deletionCost, false);

const isDescending = ({ metadata }: GameWorkload): boolean =>
  metadata.annotations?.[COST_SORT_METHOD_ANNOTATION] === 'descend';

export const getPodCost = ({ pod }: PodView, workload: GameWorkload): number =>
  parseCost(pod.metadata.annotations?.[POD_DELETION_COST_ANNOTATION], isDescending(workload));

/**
 * Finds the chosen pods that a user probably meant to protect. In a ReplicaSet a missing cost counts as 0, but BCS
 * deletes such pods last.
 */
export function findCostlyPods(chosen: PodView[], active: PodView[], workload: GameWorkload): ReadonlySet<PodView> {
  if (isDescending(workload)) return new Set();
  const costly = chosen.filter((view) => {
    const cost = getPodCost(view, workload);
    return cost > 0 && cost !== LAST;
  });
  if (costly.length === 0) return new Set();
  const leaving = new Set(chosen);
  const isKeptWithoutCost = (view: PodView): boolean => !leaving.has(view) && getPodCost(view, workload) === LAST;
  return new Set(active.some(isKeptWithoutCost) ? costly : []);
}
