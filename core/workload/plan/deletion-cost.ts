/** Reads deletion costs as ascending sort keys. An invalid cost counts as a missing one. */
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { COST_SORT_METHOD_ANNOTATION, POD_DELETION_COST_ANNOTATION } from '../../well-known-keys.ts';
import type { NodeSummary } from './types.ts';

const parseCost = (text: string | undefined): number | undefined =>
  text?.trim() && Number.isFinite(Number(text)) ? Number(text) : undefined;

/** As in BCS, any cost marks a node to be emptied before the others. Finite, so that two missing costs differ by 0. */
export const getNodeCost = (node: NodeSummary | undefined): number => parseCost(node?.deletionCost) ?? Number.MAX_VALUE;

/** As in a ReplicaSet, a missing cost is 0, so that a cost on only the busy pods protects them. */
export const deletionCostOf = ({ metadata }: Pod): number =>
  parseCost(metadata.annotations?.[POD_DELETION_COST_ANNOTATION]) ?? 0;

/** The factor that turns a pod's cost into its sort key. */
export const costSignOf = ({ metadata }: GameWorkload): number =>
  metadata.annotations?.[COST_SORT_METHOD_ANNOTATION] === 'descend' ? -1 : 1;
