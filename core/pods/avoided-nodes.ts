/** Steers a new pod away from nodes on which others have failed to start. */
import type { Pod } from '../../crds/kubernetes.ts';
import { fieldsOf } from '../util/plain-json.ts';

const PREFERRED = 'preferredDuringSchedulingIgnoredDuringExecution';
const MAX_WEIGHT = 100;

/**
 * The scheduler favors an empty node, and one on which every pod fails is always empty. This is only a preference: if the
 * version is at fault, a requirement would make an autoscaler add nodes for it.
 */
export function withAvoidedNodes(pod: Pod, names: readonly string[] = []): Pod {
  if (names.length === 0) return pod;
  const affinity = fieldsOf(pod.spec.affinity);
  const nodeAffinity = fieldsOf(affinity.nodeAffinity);
  const terms = Array.isArray(nodeAffinity[PREFERRED]) ? nodeAffinity[PREFERRED] : [];
  // A requirement on a field takes only one value.
  const matchFields = names.map((name) => ({ key: 'metadata.name', operator: 'NotIn', values: [name] }));
  const preferred = [...terms, { weight: MAX_WEIGHT, preference: { matchFields } }];
  return {
    ...pod,
    spec: { ...pod.spec, affinity: { ...affinity, nodeAffinity: { ...nodeAffinity, [PREFERRED]: preferred } } },
  };
}
