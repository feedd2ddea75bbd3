/** The patches that keep new players from a terminating pod. Its readiness gate cannot, because the kubelet no longer reads that. */
import type { Pod } from '../../crds/kubernetes.ts';
import { conditionOf } from '../pods/predicates.ts';
import { formatRfc3339 } from '../util/timestamps.ts';
import { INSTANCE_ID_LABEL, POD_NAME_LABEL } from '../well-known-keys.ts';

export function planWithdrawal(pod: Pod, nowMs: number): { metadata?: { labels: object }; status?: object } {
  // The Service of a single server also publishes an unready pod, and selects it by one of these.
  const identities = [POD_NAME_LABEL, INSTANCE_ID_LABEL].filter((key) => pod.metadata.labels?.[key] !== undefined);
  // Without a ready endpoint, kube-proxy uses those that terminate and are Ready. The kubelet undoes this every 10 s.
  const unready = { type: 'Ready', status: 'False', reason: 'Stopping', lastTransitionTime: formatRfc3339(nowMs) };
  return {
    ...(identities.length > 0 && { metadata: { labels: Object.fromEntries(identities.map((key) => [key, null])) } }),
    ...(conditionOf(pod, 'Ready')?.status === 'True' && { status: { conditions: [unready] } }),
  };
}
