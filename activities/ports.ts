/**
 * Dependencies injected into activities, which have no other access to the cluster, the clock or the log. workers/ and
 * tests construct them.
 */

import { getHostPorts, listNumbers } from '../core/pods/host-ports.ts';
import { listWorlds, worldKey } from '../core/pods/worlds.ts';
import { controllerOf, hasController } from '../core/util/ownership.ts';
import type { AuditRecord } from '../crds/audit-record.ts';
import type { ComputeNodeBackup } from '../crds/compute/compute-node-backup.ts';
import type { GameDeployment } from '../crds/game-deployment.ts';
import type { GameStatefulSet } from '../crds/game-stateful-set.ts';
import type { DisruptionBudget, Service } from '../crds/gateway.ts';
import type { HookRun } from '../crds/hook-run.ts';
import type { HookTemplate } from '../crds/hook-template.ts';
import type { ControllerRevision, KubernetesObject, Node, PersistentVolumeClaim, Pod } from '../crds/kubernetes.ts';
import type { KubernetesClient } from '../kubernetes/client.ts';
import type { EventRecorder } from '../kubernetes/event-recorder.ts';
import { hookRuns, type ResourceType } from '../kubernetes/resource-types.ts';
import type { StoreOptions } from '../kubernetes/store.ts';
import type { IndexFunctions } from '../kubernetes/store-contents.ts';
import type { StoreReader } from '../kubernetes/store-reader.ts';
import type { Turns } from './fairness/turns.ts';
import type { QueryPlayers } from './players/types.ts';
import type { AgonesSdk } from './pods/agones-sdk.ts';
import type { EndedPods } from './pods/ended-pods.ts';
import type { WriteLimiter } from './pods/write-limiter.ts';
import type { WriteOutcome } from './pods/write-outcome.ts';
import type { RolloutKey } from './rollout/types.ts';
import type { Endpoints } from './workload/endpoints.ts';
import type { WorkloadKey } from './workload/types.ts';

/** Indexes pods, ControllerRevisions and HookRuns by the UID of their controller. */
export const CONTROLLER_INDEX = 'controller';
/** Has the objects without a controller under the empty key. */
export const ORPHAN_INDEX = 'orphan';
/** Lets a listener follow one workload or Deployment. */
export const UID_INDEX = 'uid';
/** Indexes pods by the `worldKey` of their worlds. */
export const WORLD_INDEX = 'world';
/** Indexes the scheduled pods of all namespaces by node name. */
export const NODE_INDEX = 'node';
/** Indexes the pods of all namespaces by the numbers that `spec.hostPorts` has given them. */
export const HOST_PORT_INDEX = 'hostPort';

type Indexes = IndexFunctions<KubernetesObject>;

/** For the HookRun and ImageLoader stores. */
export const controllerIndex: Indexes = {
  [CONTROLLER_INDEX]: (object) => [controllerOf(object)?.uid ?? []].flat(),
};

/** For the ControllerRevision and ReplicaSet stores. The orphan index is cheap, because nearly all objects have a controller. */
export const ownerIndexes: Indexes = {
  ...controllerIndex,
  [ORPHAN_INDEX]: (object) => (hasController(object) ? [] : ['']),
};

export const worldIndex: IndexFunctions<Pod> = { [WORLD_INDEX]: ({ spec }) => listWorlds(spec).map(worldKey) };

export const podIndexes: Pick<StoreOptions<Pod>, 'indexes' | 'clusterIndexes'> = {
  indexes: { ...ownerIndexes, ...worldIndex },
  clusterIndexes: {
    [NODE_INDEX]: ({ spec }) => (spec.nodeName ? [spec.nodeName] : []),
    [HOST_PORT_INDEX]: (pod) => listNumbers(getHostPorts(pod)).map(String),
  },
};

/** For the stores of both workload kinds and of Deployments. */
export const uidIndex: Indexes = { [UID_INDEX]: ({ metadata }) => [metadata.uid ?? ''] };

/** The objects for which `isControlledBy` holds, without a scan. The store needs `controllerIndex`. */
export const listControlled = <T extends KubernetesObject>(
  store: Pick<StoreReader<T>, 'in'>,
  owner: { metadata: { namespace?: string; uid?: string } },
): readonly T[] => store.in(owner.metadata.namespace).byIndex(CONTROLLER_INDEX, owner.metadata.uid);

/** The controller of `object`, if it is in this store. */
export const findController = <T extends KubernetesObject>(
  store: Pick<StoreReader<T>, 'in'>,
  object: KubernetesObject,
): T | undefined => store.in(object.metadata.namespace).getByUid(controllerOf(object)?.uid);

/** The process-wide stores, each kept current by a reflector. workers/trim.ts decides which fields they keep. */
export interface Stores {
  gameDeployments: StoreReader<GameDeployment>;
  gameStatefulSets: StoreReader<GameStatefulSet>;
  pods: StoreReader<Pod>;
  controllerRevisions: StoreReader<ControllerRevision>;
  hookRuns: StoreReader<HookRun>;
  hookTemplates: StoreReader<HookTemplate>;
  persistentVolumeClaims: StoreReader<PersistentVolumeClaim>;
  nodes: StoreReader<Node>;
}

/** The Services and PodDisruptionBudgets of all namespaces, with only their selectors. Those of `spec.serviceTemplate` are left out. */
export interface ReaderStores {
  services: StoreReader<Service>;
  listFormerServices: (namespace: string) => Service[];
  budgets: StoreReader<DisruptionBudget>;
  endpoints: Pick<Endpoints, 'findDeparture'>;
  getProxyLagMs: () => number;
  findUnreadySinceMs: (pod: Pod) => number;
}

export interface Logger {
  info(fields: object, message: string): void;
  warn(fields: object, message: string): void;
}

/** Metrics for moves and planning. All labels have low cardinality. */
export interface MoveMetrics {
  moveEnded(act: string, result: WriteOutcome['result']): void;
  /** Records one planner run. `succeeded` is false if the planner threw, which indicates a bug. */
  planMade(workload: WorkloadKey, durationMs: number, succeeded: boolean): void;
}

/** Replaces the record of that name, unless `isFallback`. @throws ApiError if another attempt may work. */
export type StoreRecord = (
  record: AuditRecord,
  options?: { isFallback?: boolean; signal?: AbortSignal },
) => Promise<void>;

export interface Ports {
  client: KubernetesClient;
  stores: Stores;
  /** Absent if all namespaces are served. */
  served?: { has(namespace: string | undefined): boolean; list(): string[] };
  /** Without them, every restart in place closes the readiness gate. */
  readers?: ReaderStores;
  /** With `BACKUP_INDEXES`. Without it, only the admission policy keeps pods off a locked claim. */
  backups?: StoreReader<ComputeNodeBackup>;
  /** Without it, a plan can miss a failed save. `rollout` is the workload's update revision. */
  endedPods?: Omit<EndedPods, 'stop'>;
  /** Used in the commands that messages suggest. Defaults to `default`. */
  temporalNamespace?: string;
  /** The image that provides a shell to loader sidecars and pull pods. Defaults to DEFAULT_BUSYBOX_IMAGE. */
  busyboxImage?: string;
  /** Without it, a template with `fleet.agonesSdk` is invalid. */
  agonesSdk?: AgonesSdk;
  /** Names the list of a pod's claims, so `fleet.lists` cannot have it. */
  listName?: string;
  /** Epoch milliseconds in the API server's time, whatever this node's clock shows. */
  nowMs: () => number;
  /** The same monotonic clock as `performance.now()`. */
  monotonicMs: () => number;
  /** Returns a unique string, from which new pod names are derived. */
  newSeed: () => string;
  /** Shared by all activities of the process. */
  limiter: WriteLimiter;
  /** Without it, no namespace gives way to another. */
  turns?: Turns;
  /** Without it, no server counts as empty. */
  queryPlayers?: QueryPlayers;
  /** Without it, a move that cuts players off records no Warning. */
  recorder?: Pick<EventRecorder, 'record'>;
  /** Without it, no stop reaches the audit. */
  storeRecord?: StoreRecord;
  /** Whether the admission policy for claims was missing at the last check. */
  isClaimPolicyMissing?: () => boolean;
  /** Has a workflow rebuilt, if it proves to be behind its object. Returns at once. */
  onBehind?: (key: RolloutKey, workflow: 'workload' | 'rollout') => void;
  log: Logger;
  metrics: MoveMetrics;
}

/** Ports of the activities that also record Kubernetes events. */
export interface RecorderPorts extends Ports {
  recorder: Pick<EventRecorder, 'record'>;
}

export const hookRunType = hookRuns as ResourceType<HookRun>;
