/** Reads an apps/v1 Deployment in the shape of a game workload, so that each command serves both. */
import {
  findNewReplicaSet,
  isActive,
  lowestRevisionFirst,
  revisionOf,
  withoutHash,
} from '../core/deployment/replica-sets.ts';
import { RECORD_CONDITION, readRecord } from '../core/deployment/rollout-record.ts';
import { isPausedByUser } from '../core/deployment/settings.ts';
import type { RecordedRevision } from '../core/revisions/revisions.ts';
import { pausedPath } from '../core/rollout/state.ts';
import { formatLabelSelector } from '../core/util/label-selector.ts';
import { isControlledBy } from '../core/util/ownership.ts';
import type { Deployment, ReplicaSet } from '../crds/deployment.ts';
import type { GameWorkload } from '../crds/game-workload.ts';
import type { KubernetesClient } from '../kubernetes/client.ts';
import { findObject } from '../kubernetes/find-object.ts';
import { deployments, imageLoaders, type ObjectRef, replicaSets } from '../kubernetes/resource-types.ts';

export interface DeploymentRevision extends RecordedRevision {
  pods: number;
  ready: number;
}

export const isDeployment = ({ kind }: { kind: string }): boolean => kind === deployments.kind;

export const pausedPathOf = ({ kind }: { kind: string }): string => pausedPath({ workload: `${kind.toLowerCase()}/` });

/** The revisions are its ReplicaSets, in ascending order. */
export async function readDeployment(
  client: KubernetesClient,
  ref: ObjectRef,
): Promise<{ workload: GameWorkload; revisions: DeploymentRevision[]; deployment: Deployment; sets: ReplicaSet[] }> {
  const deployment = await client.get(deployments, ref);
  const labelSelector = formatLabelSelector(deployment.spec.selector);
  const { items } = await client.list(replicaSets, { namespace: ref.namespace, labelSelector });
  const sets = items.filter((set) => isControlledBy(set, deployment.metadata.uid)).sort(lowestRevisionFirst);
  return { workload: await toWorkload(deployment, sets), revisions: sets.map(toRevision), deployment, sets };
}

export async function listDeployments(
  client: KubernetesClient,
  namespace: string | undefined,
): Promise<GameWorkload[]> {
  const [{ items }, sets] = await Promise.all([
    client.list(deployments, { namespace }),
    client.list(replicaSets, { namespace }),
  ]);
  const ownedBy = ({ metadata }: Deployment): ReplicaSet[] =>
    sets.items.filter((set) => isControlledBy(set, metadata.uid));
  return await Promise.all(
    items.map((deployment) => toWorkload(deployment, ownedBy(deployment).sort(lowestRevisionFirst))),
  );
}

const toRevision = (set: ReplicaSet): DeploymentRevision => ({
  name: set.metadata.name,
  number: Number(revisionOf(set)),
  createdAt: set.metadata.creationTimestamp ?? '',
  template: withoutHash(set.spec.template),
  pods: set.status?.replicas ?? 0,
  ready: set.status?.readyReplicas ?? 0,
});

async function toWorkload(deployment: Deployment, sets: ReplicaSet[]): Promise<GameWorkload> {
  // Imported lazily, because building the schema would slow down every other command.
  const { readCanarySettings } = await import('../crds/canary-annotation.ts');
  const { apiVersion, kind, metadata, spec, status = {} } = deployment;
  const settings = readCanarySettings(deployment);
  const record = readRecord(deployment);
  const { stepIndex, pause } = record?.last?.view ?? {};
  const updateRevision = findNewReplicaSet(deployment, sets)?.metadata.name ?? record?.to;
  const updateStrategy = {
    paused: isPausedByUser(deployment),
    canary: { steps: typeof settings === 'object' ? settings.steps : [] },
  };
  return {
    apiVersion,
    kind,
    metadata,
    spec: { replicas: spec.replicas, selector: spec.selector, template: spec.template, updateStrategy },
    status: {
      ...status,
      updatedReplicas: status.updatedReplicas ?? 0,
      conditions: status.conditions?.filter(({ type }) => type !== RECORD_CONDITION),
      currentRevision: record?.from ?? sets.find(isActive)?.metadata.name ?? updateRevision,
      updateRevision,
      currentStepIndex: stepIndex,
      pauseConditions: pause && [{ reason: pause.reason }],
    },
  } as unknown as GameWorkload;
}

/** Deletes the ImageLoader of a failed prewarm, which the controller then creates again. Returns its failed nodes. */
export async function retryDeploymentPulls(client: KubernetesClient, ref: ObjectRef): Promise<number> {
  const deployment = await findObject(client, deployments, ref);
  const name = deployment && readRecord(deployment)?.to;
  const isFailed = deployment?.status?.conditions?.some(({ reason }) => reason === 'PrewarmFailed');
  const loader =
    name && isFailed ? await findObject(client, imageLoaders, { namespace: ref.namespace, name }) : undefined;
  if (loader === undefined) return 0;
  await client.delete(imageLoaders, loader.metadata, { uid: loader.metadata.uid });
  return loader.status?.failedNodes?.length ?? 0;
}
