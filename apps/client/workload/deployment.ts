/** The adapter of apps/v1 Deployments. Their revisions are ReplicaSets. */

import { isPausedByUser } from '../../../core/deployment/forms.ts';
import { findReplicaFailure, judgeDeployment, REPLICA_FAILURE } from '../../../core/deployment/outcome.ts';
import { findNewReplicaSet, outcomeOf, revisionOf, withoutHash } from '../../../core/deployment/replica-sets.ts';
import { failedLoaderName, RECORD_CONDITION, readRecord } from '../../../core/deployment/rollout-record.ts';
import { readDeploymentHistory } from '../../../core/deployment/skip-steps.ts';
import { readDeploymentWaiting } from '../../../core/deployment/waiting.ts';
import { listImages } from '../../../core/pods/images.ts';
import { toReleaseStatus } from '../../../core/rollout/release-gate.ts';
import { readRollbackRequest } from '../../../core/rollout/rollback-request.ts';
import { formatLabelSelector } from '../../../core/util/label-selector.ts';
import type { Deployment, DeploymentCondition, ReplicaSet } from '../../../crds/deployment.ts';
import type { KubernetesClient, Selection } from '../../../kubernetes/client.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import { deployments, imageLoaders, type ObjectRef, pods, replicaSets } from '../../../kubernetes/resource-types.ts';
import { readChangeCause } from '../revisions/change-cause.ts';
import type { LoadedWorkload, WorkloadAdapter } from './adapter.ts';
import { findSetName, findStableSet, listOwnedSets, ownedSets } from './deployment-sets.ts';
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
  return {
    workload: await toDeploymentView(deployment, sets),
    judgeRollout: () => judgeDeployment(deployment, sets),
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

export async function toDeploymentView(deployment: Deployment, sets: ReplicaSet[]): Promise<WorkloadView> {
  // Imported lazily, because building the schema would slow down every other command.
  const { readCanarySettings } = await import('../../../crds/canary-annotation.ts');
  const { apiVersion, kind, metadata, spec, status = {} } = deployment;
  const settings = readCanarySettings(deployment);
  const record = readRecord(deployment);
  const { phase, stepIndex, pause, release } = record?.last?.view ?? {};
  const updateRevision = findNewReplicaSet(deployment, sets)?.metadata.name ?? record?.to;
  const currentRevision = (phase === 'Completed' ? record?.to : record?.from) ?? findStableSet(sets)?.metadata.name;
  const { waiting, commands } = readDeploymentWaiting(deployment);
  const images = listImages(sets.filter((set) => set.status?.replicas).map((set) => set.spec.template));
  const updateStrategy = {
    paused: isPausedByUser(deployment),
    canary:
      typeof settings === 'object'
        ? { steps: settings.steps, rollbackWindow: settings.rollbackWindow, backgroundHook: settings.backgroundHook }
        : { steps: [] },
  };
  return {
    apiVersion,
    kind,
    metadata,
    spec: { replicas: spec.replicas, selector: spec.selector, template: spec.template, updateStrategy },
    status: {
      ...status,
      updatedReplicas: status.updatedReplicas ?? 0,
      conditions: listConditions(deployment, sets),
      currentRevision,
      previousRevisions: [...readDeploymentHistory(deployment, sets, currentRevision ?? '').previous],
      updateRevision,
      images: images.length > 0 ? images : undefined,
      waiting: waiting.length > 0 ? waiting : undefined,
      commands,
      currentStepIndex: stepIndex,
      pauseConditions: pause && [{ reason: pause.reason }],
      release: release && toReleaseStatus(release),
      traffic: record?.traffic && { weight: record.traffic.weight, isHandingOver: phase === 'Completed' },
    },
  };
}

function listConditions({ status }: Deployment, sets: ReplicaSet[]): DeploymentCondition[] | undefined {
  const conditions = status?.conditions?.filter(({ type }) => type !== RECORD_CONDITION);
  const failure = findReplicaFailure(sets);
  if (failure === undefined) return conditions;
  return [...(conditions ?? []).filter(({ type }) => type !== REPLICA_FAILURE), failure];
}

/** Deletes the ImageLoader of a failed prewarm, which the controller then creates again. Returns its failed nodes. */
export async function deleteFailedLoader(client: KubernetesClient, ref: ObjectRef): Promise<number> {
  const name = failedLoaderName(await findObject(client, deployments, ref));
  const loader = name && (await findObject(client, imageLoaders, { namespace: ref.namespace, name }));
  if (!loader) return 0;
  await client.delete(imageLoaders, loader.metadata, { uid: loader.metadata.uid });
  return loader.status?.failedNodes?.length ?? 0;
}
