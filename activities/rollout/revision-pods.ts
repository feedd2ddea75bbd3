/** Lists the pods of one revision of a rollout's object. */
import { revisionOf } from '../../core/pods/predicates.ts';
import { formatLabelSelector } from '../../core/util/label-selector.ts';
import { isControlledBy } from '../../core/util/ownership.ts';
import { REVISION_LABEL } from '../../core/well-known-keys.ts';
import type { Pod, PodSpec } from '../../crds/kubernetes.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { pods, replicaSets } from '../../kubernetes/resource-types.ts';
import { listControlled, type Ports } from '../ports.ts';

export type PodSource = { client: Pick<Ports['client'], 'get' | 'list'>; stores?: Pick<Ports['stores'], 'pods'> };

/** Without `workloadUid`, the revision is a Deployment's ReplicaSet, whose template has `spec`. @throws ApiError. */
export async function listRevisionPods(
  { client, stores }: PodSource,
  { namespace, revision, workloadUid: uid }: { namespace: string; revision: string; workloadUid?: string },
  signal: AbortSignal,
): Promise<{ pods: Pod[]; spec?: PodSpec }> {
  const metadata = { namespace, uid };
  if (uid && stores?.pods.isFresh())
    return { pods: listControlled(stores.pods, { metadata }).filter((pod) => revisionOf(pod) === revision) };
  const set = uid ? undefined : await findObject(client, replicaSets, { namespace, name: revision }, { signal });
  if (!uid && set === undefined) return { pods: [] };
  const labelSelector = set ? formatLabelSelector(set.spec.selector) : `${REVISION_LABEL}=${revision}`;
  const { items } = await client.list(pods, { namespace, labelSelector, mayBeStale: true, signal });
  return { pods: items.filter((pod) => isControlledBy(pod, set?.metadata ?? metadata)), spec: set?.spec.template.spec };
}
