/** Tells which pods the chart's eviction webhook covers. Mirrors deploy/chart/templates/admission-webhooks.yaml. */
import type { Pod } from '../../crds/kubernetes.ts';
import { isRemovalAllowed } from './protection.ts';

/** With the default namespaceSelector. `ownNamespace` is that of the chart's release. */
export function isCoveredByEvictionWebhook(pod: Pod, ownNamespace: string): boolean {
  const { namespace, name } = pod.metadata;
  const isExempt = namespace === 'kube-system' || (namespace === ownNamespace && name.startsWith('holdfast-'));
  return !isExempt && !isRemovalAllowed(pod);
}
