/**
 * Confirms that a node is unreachable before a force delete. Only the kubelet can confirm that containers have stopped.
 */

import { isNodeReady } from '../../core/pods/predicates.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { nodes } from '../../kubernetes/resource-types.ts';

/**
 * Returns true if a consistent read shows that the pod's Node is NotReady or does not exist. Never throws: if the read
 * fails, the pod is assumed to be running.
 */
export async function confirmNodeUnreachable(client: KubernetesClient, { spec }: Pod): Promise<boolean> {
  if (!spec.nodeName) return false;
  try {
    return !isNodeReady(await client.get(nodes, { name: spec.nodeName }));
  } catch (error) {
    return isApiError(error, 'notFound');
  }
}
