/**
 * Reduces cached objects to the fields that are read. Every replica caches the whole cluster, in which most pods belong
 * to other controllers. Each function must accept its own result. Holdfast's own pods stay whole, because patches are
 * built from them. They share their equal parts instead.
 */

import { ARGO_CD_PREFIX } from '../core/argocd/prune-protection.ts';
import { WORLD_ANNOTATION } from '../core/backups/worlds/observation.ts';
import { imageKeysOf } from '../core/prewarm/node-images.ts';
import { findCondition } from '../core/util/conditions.ts';
import { controllerOf } from '../core/util/ownership.ts';
import { NODE_DELETION_COST_ANNOTATION, REVISION_LABEL } from '../core/well-known-keys.ts';
import { API_GROUP } from '../crds/api.ts';
import type { ReplicaSet } from '../crds/deployment.ts';
import type { DisruptionBudget, Service } from '../crds/gateway.ts';
import type {
  ControllerRevision,
  KubernetesObject,
  Node,
  ObjectMeta,
  PersistentVolumeClaim,
  Pod,
} from '../crds/kubernetes.ts';

const NO_CONTAINERS: Pod['spec'] = { containers: [] };

function identityOf({ metadata }: KubernetesObject): ObjectMeta {
  const { name, namespace, uid, resourceVersion, deletionTimestamp } = metadata;
  return { name, namespace, uid, resourceVersion, deletionTimestamp };
}

/** Keeps the owner references, without which the object would look like an orphan. */
function ownedIdentityOf({ metadata }: KubernetesObject): ObjectMeta {
  const { name, namespace, uid, resourceVersion, deletionTimestamp, ownerReferences } = metadata;
  return { name, namespace, uid, resourceVersion, deletionTimestamp, ownerReferences };
}

function hasForeignController(object: KubernetesObject): boolean {
  const owner = controllerOf(object);
  return owner !== undefined && !owner.apiVersion.startsWith(`${API_GROUP}/`);
}

/**
 * The pods of DaemonSets and StatefulSets have the revision label too. They stay in the store, because fences must tell
 * a pod that changed owners from a deleted one. A pod that is orphaned arrives whole with that change.
 */
export const trimPod = (pod: Pod): Pod => (hasForeignController(pod) ? trimToIdentity(pod) : pod);

export const trimToIdentity = (pod: Pod): Pod => ({ metadata: ownedIdentityOf(pod), spec: NO_CONTAINERS });

export const trimServiceToSelector = (service: Service): Service => ({
  metadata: identityOf(service),
  spec: {
    type: service.spec?.type,
    selector: service.spec?.selector,
    ...(service.spec?.clusterIP === 'None' && { clusterIP: 'None' }),
    ...(service.spec?.publishNotReadyAddresses && { publishNotReadyAddresses: true }),
  },
});

export const trimBudgetToSelector = (budget: DisruptionBudget): DisruptionBudget => ({
  kind: budget.kind,
  metadata: identityOf(budget),
  spec: { selector: budget.spec?.selector },
});

/** The similarity key of revisions and ReplicaSets, whose templates mostly differ in an image. */
export const controllerKey = (object: KubernetesObject): string => controllerOf(object)?.uid ?? '';

/** Includes the phase, because a pending pod has no status that a running one could share. */
export const podSimilarityKey = (pod: Pod): string =>
  `${controllerKey(pod)} ${pod.metadata.labels?.[REVISION_LABEL]} ${pod.status?.phase}`;

export const trimRevision = (revision: ControllerRevision): ControllerRevision =>
  hasForeignController(revision) ? { metadata: ownedIdentityOf(revision), revision: revision.revision } : revision;

/** ReplicaSets of all Deployments stay whole, because a Deployment can opt in without any change to them. */
export function trimReplicaSet(set: ReplicaSet): ReplicaSet {
  const owner = controllerOf(set);
  return owner === undefined || owner.kind === 'Deployment' ? set : ({ metadata: ownedIdentityOf(set) } as ReplicaSet);
}

export function trimClaim(claim: PersistentVolumeClaim): PersistentVolumeClaim {
  const kept = Object.entries(claim.metadata.annotations ?? {}).filter(
    ([key]) => key.startsWith(ARGO_CD_PREFIX) || key === WORLD_ANNOTATION,
  );
  const { labels, creationTimestamp } = claim.metadata;
  const { storageClassName, resources, volumeName, accessModes } = claim.spec ?? {};
  const { phase, capacity, conditions, allocatedResourceStatuses } = claim.status ?? {};
  return {
    metadata: {
      ...ownedIdentityOf(claim),
      labels,
      creationTimestamp,
      ...(kept.length > 0 && { annotations: Object.fromEntries(kept) }),
    },
    spec: { storageClassName, resources, volumeName, accessModes },
    status: { phase, capacity, conditions, allocatedResourceStatuses },
  };
}

/** Keeps all labels and taints, because an ImageLoader can select and tolerate any of them. */
export function trimNode({ metadata, spec, status }: Node): Node {
  const { name, uid, resourceVersion, deletionTimestamp, labels } = metadata;
  const cost = metadata.annotations?.[NODE_DELETION_COST_ANNOTATION];
  const annotations = cost === undefined ? undefined : { [NODE_DELETION_COST_ANNOTATION]: cost };
  const ready = findCondition(status?.conditions, 'Ready');
  return {
    metadata: { name, uid, resourceVersion, deletionTimestamp, labels, annotations },
    spec: { taints: spec?.taints, unschedulable: spec?.unschedulable },
    status: {
      conditions: ready === undefined ? [] : [{ type: 'Ready', status: ready.status }],
      addresses: status?.addresses,
      imageKeys: imageKeysOf({ status }),
      nodeInfo: status?.nodeInfo && { kubeletVersion: status.nodeInfo.kubeletVersion },
    },
  };
}
