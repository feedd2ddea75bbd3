/** Replicas have the same revision if they have the same version and, in the chart, the same pod template (docs/adr/0049). */

import { isActive, isReady } from '../../core/pods/predicates.ts';
import { podSelectorOf } from '../../crds/api.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { pods } from '../../kubernetes/resource-types.ts';

const REQUEST_TIMEOUT_MS = 500;

/** Whether a replica of another revision could still take the Lease. Only the chart's pods show that. */
export type OtherReplicas = 'some' | 'none' | 'unknown';

export async function findOtherReplicas(
  client: Pick<KubernetesClient, 'list'>,
  namespace: string,
  podRevision: string,
): Promise<OtherReplicas> {
  if (podRevision === '') return 'unknown';
  // A Deployment sets the first label, and a StatefulSet the second.
  const labelSelector = `${podSelectorOf('controller')},pod-template-hash!=${podRevision},controller-revision-hash!=${podRevision}`;
  try {
    const { items } = await client.list(pods, { namespace, labelSelector, timeoutMs: REQUEST_TIMEOUT_MS });
    return items.some((pod) => isActive(pod) && isReady(pod)) ? 'some' : 'none';
  } catch {
    return 'unknown';
  }
}
