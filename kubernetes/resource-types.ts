/** The API resources that Holdfast uses, and their URL paths. */

import {
  API_GROUP,
  API_VERSION_NAME,
  AUDIT_RECORD,
  COMMAND,
  COMPUTE_BACKUP_REPOSITORY,
  COMPUTE_BACKUP_SCHEDULE,
  COMPUTE_CLUSTER,
  COMPUTE_DISK,
  COMPUTE_GROUP,
  COMPUTE_NODE,
  COMPUTE_NODE_BACKUP,
  GAME_DEPLOYMENT,
  GAME_STATEFUL_SET,
  GATEWAY_GROUP,
  HOLDFAST_GROUP,
  HOOK_RUN,
  HOOK_TEMPLATE,
  IMAGE_LOADER,
  NOTIFIER,
  PLAYER_GUARD,
  RELEASE,
} from '../crds/api.ts';
import type { AuditRecord } from '../crds/audit-record.ts';
import type { Autoscaler } from '../crds/autoscaler.ts';
import type { Command } from '../crds/command.ts';
import type { ComputeBackupRepository } from '../crds/compute/compute-backup-repository.ts';
import type { ComputeBackupSchedule } from '../crds/compute/compute-backup-schedule.ts';
import type { ComputeCluster } from '../crds/compute/compute-cluster.ts';
import type { ComputeDisk } from '../crds/compute/compute-disk.ts';
import type { ComputeNode } from '../crds/compute/compute-node.ts';
import type { ComputeNodeBackup } from '../crds/compute/compute-node-backup.ts';
import type { Deployment, ReplicaSet, StatefulSet } from '../crds/deployment.ts';
import type { GameDeployment } from '../crds/game-deployment.ts';
import type { GameStatefulSet } from '../crds/game-stateful-set.ts';
import type { EndpointSlice, Route, Service } from '../crds/gateway.ts';
import type { HookRun } from '../crds/hook-run.ts';
import type { HookTemplate } from '../crds/hook-template.ts';
import type { ImageLoader } from '../crds/image-loader.ts';
import type {
  ConfigMap,
  ControllerRevision,
  KubernetesObject,
  Node,
  PersistentVolume,
  PersistentVolumeClaim,
  Pod,
  ResourceQuota,
  Secret,
  WebhookConfiguration,
} from '../crds/kubernetes.ts';
import type { LimitRange } from '../crds/limit-range.ts';
import type { Notifier } from '../crds/notifier.ts';
import type { PlayerGuard } from '../crds/player-guard.ts';
import type { Release } from '../crds/release/release.ts';

/** A GroupVersionResource with its kind and scope. `T` is the object type, used only at compile time. */
export interface ResourceType<T extends KubernetesObject = KubernetesObject> {
  /** Empty for the core group. */
  readonly group: string;
  readonly version: string;
  readonly plural: string;
  readonly kind: string;
  readonly namespaced: boolean;
  /** Never set: carries `T`. */
  readonly example?: T;
}

/** Like a NamespacedName. Cluster-scoped objects have no namespace. */
export interface ObjectRef {
  namespace?: string;
  name: string;
}

export type Subresource = 'status' | 'scale' | 'eviction' | 'binding' | 'log' | 'resize' | 'exec';

export const pods: ResourceType<Pod> = core('pods', 'Pod', true);
export const nodes: ResourceType<Node> = core('nodes', 'Node', false);
export const persistentVolumeClaims: ResourceType<PersistentVolumeClaim> = core(
  'persistentvolumeclaims',
  'PersistentVolumeClaim',
  true,
);
export const persistentVolumes: ResourceType<PersistentVolume> = core('persistentvolumes', 'PersistentVolume', false);
export const storageClasses: ResourceType = {
  group: 'storage.k8s.io',
  version: 'v1',
  plural: 'storageclasses',
  kind: 'StorageClass',
  namespaced: false,
};
export const namespaces: ResourceType = core('namespaces', 'Namespace', false);
export const secrets: ResourceType<Secret> = core('secrets', 'Secret', true);
export const configMaps: ResourceType<ConfigMap> = core('configmaps', 'ConfigMap', true);
export const resourceQuotas: ResourceType<ResourceQuota> = core('resourcequotas', 'ResourceQuota', true);
export const limitRanges: ResourceType<LimitRange> = core('limitranges', 'LimitRange', true);
export const controllerRevisions: ResourceType<ControllerRevision> = {
  group: 'apps',
  version: 'v1',
  plural: 'controllerrevisions',
  kind: 'ControllerRevision',
  namespaced: true,
};
export const deployments: ResourceType<Deployment> = {
  group: 'apps',
  version: 'v1',
  plural: 'deployments',
  kind: 'Deployment',
  namespaced: true,
};
export const replicaSets: ResourceType<ReplicaSet> = {
  group: 'apps',
  version: 'v1',
  plural: 'replicasets',
  kind: 'ReplicaSet',
  namespaced: true,
};
export const admissionPolicies: ResourceType = {
  group: 'admissionregistration.k8s.io',
  version: 'v1',
  plural: 'validatingadmissionpolicies',
  kind: 'ValidatingAdmissionPolicy',
  namespaced: false,
};
export const admissionPolicyBindings: ResourceType = {
  ...admissionPolicies,
  plural: 'validatingadmissionpolicybindings',
  kind: 'ValidatingAdmissionPolicyBinding',
};
export const webhookConfigurations: ResourceType<WebhookConfiguration> = {
  ...admissionPolicies,
  plural: 'validatingwebhookconfigurations',
  kind: 'ValidatingWebhookConfiguration',
};
export const jobs: ResourceType = { group: 'batch', version: 'v1', plural: 'jobs', kind: 'Job', namespaced: true };
export const cronJobs: ResourceType = { ...jobs, plural: 'cronjobs', kind: 'CronJob' };
export const statefulSets: ResourceType<StatefulSet> = {
  group: 'apps',
  version: 'v1',
  plural: 'statefulsets',
  kind: 'StatefulSet',
  namespaced: true,
};
export const daemonSets: ResourceType = { ...jobs, group: 'apps', plural: 'daemonsets', kind: 'DaemonSet' };
export const events: ResourceType = core('events', 'Event', true);
export const customResourceDefinitions: ResourceType = {
  group: 'apiextensions.k8s.io',
  version: 'v1',
  plural: 'customresourcedefinitions',
  kind: 'CustomResourceDefinition',
  namespaced: false,
};
export const gameDeployments: ResourceType<GameDeployment> = tkex(GAME_DEPLOYMENT);
export const gameStatefulSets: ResourceType<GameStatefulSet> = tkex(GAME_STATEFUL_SET);
export const hookTemplates: ResourceType<HookTemplate> = tkex(HOOK_TEMPLATE);
export const hookRuns: ResourceType<HookRun> = tkex(HOOK_RUN);
export const imageLoaders: ResourceType<ImageLoader> = tkex(IMAGE_LOADER);
export const computeNodes: ResourceType<ComputeNode> = {
  ...COMPUTE_NODE,
  group: COMPUTE_GROUP,
  version: API_VERSION_NAME,
  namespaced: true,
};
export const computeClusters: ResourceType<ComputeCluster> = {
  ...COMPUTE_CLUSTER,
  group: COMPUTE_GROUP,
  version: API_VERSION_NAME,
  namespaced: false,
};
export const computeDisks: ResourceType<ComputeDisk> = {
  ...COMPUTE_DISK,
  group: COMPUTE_GROUP,
  version: API_VERSION_NAME,
  namespaced: true,
};
export const computeNodeBackups: ResourceType<ComputeNodeBackup> = {
  ...COMPUTE_NODE_BACKUP,
  group: COMPUTE_GROUP,
  version: API_VERSION_NAME,
  namespaced: true,
};
export const computeBackupRepositories: ResourceType<ComputeBackupRepository> = {
  ...COMPUTE_BACKUP_REPOSITORY,
  group: COMPUTE_GROUP,
  version: API_VERSION_NAME,
  namespaced: true,
};
export const computeBackupSchedules: ResourceType<ComputeBackupSchedule> = {
  ...COMPUTE_BACKUP_SCHEDULE,
  group: COMPUTE_GROUP,
  version: API_VERSION_NAME,
  namespaced: true,
};
export const commands: ResourceType<Command> = {
  ...COMMAND,
  group: HOLDFAST_GROUP,
  version: API_VERSION_NAME,
  namespaced: true,
};
export const releases: ResourceType<Release> = {
  ...RELEASE,
  group: HOLDFAST_GROUP,
  version: API_VERSION_NAME,
  namespaced: true,
};
export const notifiers: ResourceType<Notifier> = {
  ...NOTIFIER,
  group: HOLDFAST_GROUP,
  version: API_VERSION_NAME,
  namespaced: true,
};
export const playerGuards: ResourceType<PlayerGuard> = {
  ...PLAYER_GUARD,
  group: HOLDFAST_GROUP,
  version: API_VERSION_NAME,
  namespaced: true,
};
export const auditRecords: ResourceType<AuditRecord> = {
  ...AUDIT_RECORD,
  group: HOLDFAST_GROUP,
  version: API_VERSION_NAME,
  namespaced: true,
};
export const COMMAND_TARGETS: Readonly<Record<Command['spec']['target']['kind'], ResourceType>> = {
  GameDeployment: gameDeployments,
  GameStatefulSet: gameStatefulSets,
  Deployment: deployments,
  ComputeNode: computeNodes,
  Release: releases,
  PlayerGuard: playerGuards,
};
export const serviceAccounts: ResourceType = core('serviceaccounts', 'ServiceAccount', true);
export interface Role extends KubernetesObject {
  rules?: { apiGroups?: string[]; resources?: string[]; resourceNames?: string[]; verbs: string[] }[];
}
const RBAC = { group: 'rbac.authorization.k8s.io', version: 'v1' };
export const clusterRoles: ResourceType<Role> = {
  ...RBAC,
  plural: 'clusterroles',
  kind: 'ClusterRole',
  namespaced: false,
};
export const roles: ResourceType<Role> = { ...RBAC, plural: 'roles', kind: 'Role', namespaced: true };
export const roleBindings: ResourceType = { ...RBAC, plural: 'rolebindings', kind: 'RoleBinding', namespaced: true };
export interface Lease extends KubernetesObject {
  spec?: { holderIdentity?: string | null; leaseDurationSeconds?: number | null; renewTime?: string | null };
}
export const leases: ResourceType<Lease> = {
  group: 'coordination.k8s.io',
  version: 'v1',
  plural: 'leases',
  kind: 'Lease',
  namespaced: true,
};
export const autoscalers: ResourceType<Autoscaler> = {
  group: 'autoscaling',
  version: 'v2',
  plural: 'horizontalpodautoscalers',
  kind: 'HorizontalPodAutoscaler',
  namespaced: true,
};

export const podDisruptionBudgets: ResourceType = {
  group: 'policy',
  version: 'v1',
  plural: 'poddisruptionbudgets',
  kind: 'PodDisruptionBudget',
  namespaced: true,
};

/** Returns the `apiVersion`, such as `apps/v1`, or `v1` for the core group. */
export function apiVersionOf(type: ResourceType): string {
  return type.group === '' ? type.version : `${type.group}/${type.version}`;
}

/** Without a namespace, the path covers all namespaces. */
export function collectionPath(type: ResourceType, namespace?: string): string {
  const root = type.group === '' ? `/api/${type.version}` : `/apis/${type.group}/${type.version}`;
  const scope = type.namespaced && namespace !== undefined ? `/namespaces/${encodeURIComponent(namespace)}` : '';
  return `${root}${scope}/${type.plural}`;
}

/**
 * Returns the path of an object or its subresource.
 * @throws Error if the name or a required namespace is missing, because the path would address something else.
 */
export function objectPath(type: ResourceType, ref: ObjectRef, subresource?: Subresource): string {
  if (ref.name === '') throw new Error(`a ${type.kind} was addressed without a name`);
  if (type.namespaced && !ref.namespace) throw new Error(`${type.kind} ${ref.name} was addressed without a namespace`);
  const path = `${collectionPath(type, ref.namespace)}/${encodeURIComponent(ref.name)}`;
  return subresource === undefined ? path : `${path}/${subresource}`;
}

function core<T extends KubernetesObject>(plural: string, kind: string, namespaced: boolean): ResourceType<T> {
  return { group: '', version: 'v1', plural, kind, namespaced };
}

function tkex<T extends KubernetesObject>(names: { kind: string; plural: string }): ResourceType<T> {
  return { group: API_GROUP, version: API_VERSION_NAME, plural: names.plural, kind: names.kind, namespaced: true };
}

export const endpointSlices: ResourceType<EndpointSlice> = {
  group: 'discovery.k8s.io',
  version: 'v1',
  plural: 'endpointslices',
  kind: 'EndpointSlice',
  namespaced: true,
};

export const services: ResourceType<Service> = {
  group: '',
  version: 'v1',
  plural: 'services',
  kind: 'Service',
  namespaced: true,
};

export const routeTypes: Readonly<Record<Route['kind'], ResourceType<Route>>> = {
  HTTPRoute: { group: GATEWAY_GROUP, version: 'v1', plural: 'httproutes', kind: 'HTTPRoute', namespaced: true },
  GRPCRoute: { group: GATEWAY_GROUP, version: 'v1', plural: 'grpcroutes', kind: 'GRPCRoute', namespaced: true },
};

/** The kinds that can have `SERVERS_FINALIZER`. */
export const FINALIZED_TYPES: readonly ResourceType[] = [
  gameDeployments,
  gameStatefulSets,
  playerGuards,
  hookTemplates,
  services,
];
