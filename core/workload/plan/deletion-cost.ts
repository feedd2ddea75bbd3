/** Reads deletion costs as ascending sort keys. A missing or invalid cost sorts last in either direction. */
import type { GameWorkload } from '../../../crds/game-workload.ts';
import { COST_SORT_METHOD_ANNOTATION, POD_DELETION_COST_ANNOTATION } from '../../well-known-keys.ts';
import type { PodView } from './pod-view.ts';
import type { NodeSummary } from './types.ts';

/** Finite, so that the difference of two missing costs is 0. */
const LAST = Number.MAX_VALUE;

function parseCost(text: string | undefined, isDescending: boolean): number {
  const cost = text === undefined || text.trim() === '' ? Number.NaN : Number(text);
  if (!Number.isFinite(cost)) return LAST;
  return isDescending ? -cost : cost;
}

export const getNodeCost = (node: NodeSummary | undefined): number => parseCost(node?.deletionCost, false);

/** The workload's annotation sets the direction. */
export const getPodCost = ({ pod }: PodView, { metadata }: GameWorkload): number =>
  parseCost(
    pod.metadata.annotations?.[POD_DELETION_COST_ANNOTATION],
    metadata.annotations?.[COST_SORT_METHOD_ANNOTATION] === 'descend',
  );
