/** The adapter of apps/v1 Deployments. Their revisions are ReplicaSets. */

import { outcomeOf, revisionOf, withoutHash } from '../../../core/deployment/replica-sets.ts';
import { failedLoaderName } from '../../../core/deployment/rollout-record.ts';
import { readRollbackRequest } from '../../../core/rollout/rollback-request.ts';
import { formatLabelSelector } from '../../../core/util/label-selector.ts';
import type { ReplicaSet } from '../../../crds/deployment.ts';
import type { KubernetesClient, Selection } from '../../../kubernetes/client.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import { deployments, imageLoaders, type ObjectRef, pods, replicaSets } from '../../../kubernetes/resource-types.ts';
import { fromDeployment } from '../overview/rollout.ts';
import { readChangeCause } from '../revisions/change-cause.ts';
import type { LoadedWorkload, WorkloadAdapter } from './adapter.ts';
import { findSetName, listOwnedSets, ownedSets } from './deployment-sets.ts';
import { toDeploymentView } from './deployment-view.ts';
import { findOtherImages } from './other-images.ts';
import type { HistoryEntry, WorkloadView } from './view.ts';

export const deploymentAdapter: WorkloadAdapter = {
  type: deployments,
  list: listDeployments,
  read: readDeployment,
};

async function readDeployment(client: KubernetesClient, ref: ObjectRef): Promise<LoadedWorkload> {
  const deployment = await client.get(deployments, ref);
  const sets = await listOwnedSets(client, deployment);
  const revisions = sets.map(toHistoryEntry);
  const rollout = await fromDeployment(deployment, sets);
  return {
    workload: rollout.workload,
    rollout,
    countPods: async () =>
      revisions.filter((each) => each.pods > 0).map(({ name, pods, ready }) => ({ name, pods, ready })),
    async listOtherImages() {
      const selection = { namespace: ref.namespace, labelSelector: formatLabelSelector(deployment.spec.selector) };
      return findOtherImages((await client.list(pods, selection)).items, revisions, (pod) => findSetName(sets, pod));
    },
    listRevisions: async () => revisions,
  };
}

async function listDeployments(client: KubernetesClient, selection: Selection): Promise<WorkloadView[]> {
  const [{ items }, sets] = await Promise.all([
    client.list(deployments, selection),
    client.list(replicaSets, { namespace: selection.namespace }),
  ]);
  return await Promise.all(items.map((deployment) => toDeploymentView(deployment, ownedSets(deployment, sets.items))));
}

export const toHistoryEntry = (set: ReplicaSet): HistoryEntry => ({
  name: set.metadata.name,
  number: Number(revisionOf(set)),
  createdAt: set.metadata.creationTimestamp ?? '',
  template: withoutHash(set.spec.template),
  pods: set.status?.replicas ?? 0,
  ready: set.status?.readyReplicas ?? 0,
  changeCause: readChangeCause(set),
  outcome: outcomeOf(set),
  // A ReplicaSet gets a copy of the Deployment's annotations.
  rollbackRequest: readRollbackRequest(set, {
    uid: set.metadata.ownerReferences?.find(({ controller }) => controller)?.uid,
    revision: set.metadata.name,
    number: Number(revisionOf(set)),
  }),
});

/** Deletes the ImageLoader of a failed prewarm, which the controller then creates again. Returns its failed nodes. */
export async function deleteFailedLoader(client: KubernetesClient, ref: ObjectRef): Promise<number> {
  const name = failedLoaderName(await findObject(client, deployments, ref));
  const loader = name && (await findObject(client, imageLoaders, { namespace: ref.namespace, name }));
  if (!loader) return 0;
  await client.delete(imageLoaders, loader.metadata, { uid: loader.metadata.uid });
  return loader.status?.failedNodes?.length ?? 0;
}
