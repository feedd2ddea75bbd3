/** Implements `listNewPods`: what the pods of a revision have to add to the rollout's notes. */
import { findNewPods } from '../../core/deployment/new-pods.ts';
import { revisionOf } from '../../core/pods/predicates.ts';
import { addImageDigests } from '../../core/rollout/image-digests.ts';
import { toPodChange } from '../../core/rollout/pod-changes.ts';
import { formatLabelSelector } from '../../core/util/label-selector.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { pods, replicaSets } from '../../kubernetes/resource-types.ts';
import type { NewPods, NewPodsRequest } from '../deployment/types.ts';
import { listControlled, type Ports } from '../ports.ts';

const withoutSpec = ({ metadata: { name, creationTimestamp }, status }: Pod): Pod =>
  ({ metadata: { name, creationTimestamp }, status }) as Pod;

/** @throws ApiError. */
export async function listNewPods(
  { client, stores }: Pick<Ports, 'client' | 'stores'>,
  { namespace, revision, step, since, workloadUid: uid }: NewPodsRequest,
  signal: AbortSignal,
): Promise<NewPods> {
  // A game workload signals which pods it has changed. No cache has the pods of Deployments.
  const found = uid
    ? listControlled(stores.pods, { metadata: { namespace, uid } }).filter((pod) => revisionOf(pod) === revision)
    : await listSetPods(client, { namespace, name: revision }, signal);
  const { names, cursor } = findNewPods(uid ? [] : found.map(({ metadata }) => metadata), since);
  return {
    pods: toPodChange(step, 'created', names),
    cursor: { ...cursor, images: addImageDigests(since.images, found) },
  };
}

async function listSetPods(
  client: Ports['client'],
  ref: { namespace: string; name: string },
  signal: AbortSignal,
): Promise<Pod[]> {
  const set = await findObject(client, replicaSets, ref, { signal });
  if (set === undefined) return [];
  const selection = { namespace: ref.namespace, labelSelector: formatLabelSelector(set.spec.selector) };
  return (await client.list(pods, { ...selection, mapItem: withoutSpec, mayBeStale: true, signal })).items;
}
