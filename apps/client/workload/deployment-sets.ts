/** Reads the ReplicaSets of a Deployment. */
import { findHeldStable } from '../../../core/deployment/held.ts';
import { isActive, lowestRevisionFirst } from '../../../core/deployment/replica-sets.ts';
import { formatLabelSelector } from '../../../core/util/label-selector.ts';
import { isControlledBy } from '../../../core/util/ownership.ts';
import type { Deployment, ReplicaSet } from '../../../crds/deployment.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { replicaSets } from '../../../kubernetes/resource-types.ts';

/** Sorted by ascending revision, as the other functions here expect. */
export const ownedSets = ({ metadata }: Deployment, sets: ReplicaSet[]): ReplicaSet[] =>
  sets.filter((set) => isControlledBy(set, metadata)).sort(lowestRevisionFirst);

export async function listOwnedSets(client: KubernetesClient, deployment: Deployment): Promise<ReplicaSet[]> {
  const labelSelector = formatLabelSelector(deployment.spec.selector);
  const { items } = await client.list(replicaSets, { namespace: deployment.metadata.namespace, labelSelector });
  return ownedSets(deployment, items);
}

/** The stable ReplicaSet while no rollout is open. Only the annotation form of opt-in mode has the label. */
export const findStableSet = (sets: ReplicaSet[]): ReplicaSet | undefined =>
  findHeldStable(sets) ?? sets.find(isActive) ?? sets.at(-1);

export const findSetName = (sets: ReplicaSet[], pod: Pod): string | undefined =>
  sets.find(({ metadata }) => isControlledBy(pod, metadata))?.metadata.name;
