import type { Node } from '../../../crds/kubernetes.ts';
import { findLeavingTaints } from '../../pods/node-taints.ts';
import { isNodeReady } from '../../pods/predicates.ts';
import { imageKeysOf } from '../../prewarm/node-images.ts';
import { NODE_DELETION_COST_ANNOTATION, ZONE_LABEL } from '../../well-known-keys.ts';
import type { NodeSummary } from './types.ts';

export function summarizeNode(node: Node): NodeSummary {
  const leavingTaints = findLeavingTaints(node);
  return {
    ready: isNodeReady(node),
    deletionCost: node.metadata.annotations?.[NODE_DELETION_COST_ANNOTATION],
    ...(leavingTaints.length > 0 && { leavingTaints }),
    zone: node.metadata.labels?.[ZONE_LABEL],
    kubeletVersion: node.status?.nodeInfo?.kubeletVersion,
    imageKeys: imageKeysOf(node),
  };
}
