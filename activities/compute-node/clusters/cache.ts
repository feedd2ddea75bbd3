/** What the controller watches in one cluster that runs VMs. */

import { reachesVolumeClaim } from '../../../core/compute-node/disks/resolve.ts';
import { drainedAtOf, taintDatesOf } from '../../../core/compute-node/migration/node-hold.ts';
import {
  HOLD_LABEL,
  INSTANCE_LABEL,
  NAME_LABEL,
  OUT_OF_SERVICE_TAINT,
  SYSTEM_NAMESPACE,
} from '../../../core/compute-node/names.ts';
import type { FailedNodeAgent } from '../../../core/compute-node/node-failure.ts';
import type { Instance } from '../../../core/compute-node/observation.ts';
import { hasSameCpu } from '../../../core/compute-node/placement/cpu.ts';
import { allocatableOf, podRequests } from '../../../core/compute-node/placement/requests.ts';
import type { NodeFailure, NodeInventory } from '../../../core/compute-node/placement/types.ts';
import { listDrainingTaints } from '../../../core/compute-node/pod/evicting-taints.ts';
import { HOLD_ROLES, holdPodRef } from '../../../core/compute-node/pod/hold-pods.ts';
import type { NodeRuntime } from '../../../core/compute-node/protocol.ts';
import { type DrainDeadline, findCordonTimeMs } from '../../../core/pods/drain-cap.ts';
import { isOneNode } from '../../../core/pods/node-pins.ts';
import { isNodeReady } from '../../../core/pods/predicates.ts';
import { REPOSITORY_LABEL } from '../../../core/restic/protocol.ts';
import { parseTimestampMs } from '../../../core/util/timestamps.ts';
import { REMOVAL_TAINTS } from '../../../core/well-known-keys.ts';
import type { DisruptionBudget } from '../../../crds/gateway.ts';
import type { KubernetesObject, Node, Pod, Taint } from '../../../crds/kubernetes.ts';
import { ObjectStore } from '../../../kubernetes/store.ts';
import { RESTIC_POD_INDEXES } from '../../restic/pods.ts';
import { type CachedPod, trimPod } from './cached-pod.ts';
import { POD_DISK_INDEXES, StorageCache } from './storage.ts';

type NodeDescription = Pick<
  Instance,
  | 'node'
  | 'isCordoned'
  | 'isBeingRemoved'
  | 'isDrained'
  | 'drainingTaints'
  | 'drainDeadline'
  | 'isFenced'
  | 'isOutOfService'
  | 'hasUniqueCpu'
  | 'kubeletVersion'
>;

const byLabel =
  (key: string) =>
  ({ metadata }: CachedPod): string[] =>
    [metadata.labels?.[key] ?? []].flat();

/** Any editor can write these labels, so they count only within the pod's namespace. */
const POD_INDEXES = {
  instance: byLabel(INSTANCE_LABEL),
  vm: byLabel(NAME_LABEL),
  ...RESTIC_POD_INDEXES,
  hold: ({ metadata }: CachedPod): string[] => (metadata.labels?.[HOLD_LABEL] === undefined ? [] : ['']),
  ...POD_DISK_INDEXES.indexes,
};

const POD_CLUSTER_INDEXES = {
  node: ({ spec }: CachedPod): string[] => [spec.nodeName ?? ''],
  // `trimPod` reads these reports only in Holdfast's own namespace.
  runtime: ({ spec, runtime }: CachedPod): string[] => (runtime === undefined ? [] : [spec.nodeName ?? '']),
  cpu: ({ runtime }: CachedPod): string[] => [runtime?.cpuFingerprint ?? []].flat(),
  failedNodeAgent: ({ spec, failedNodeAgent }: CachedPod): string[] =>
    failedNodeAgent === undefined ? [] : [spec.nodeName ?? ''],
  starting: ({ startingSince }: CachedPod): string[] => (startingSince === undefined ? [] : ['true']),
  // For the scans of all namespaces, which judge each pod within its own.
  hasLabel: ({ metadata: { labels = {} } }: CachedPod): string[] =>
    [INSTANCE_LABEL, REPOSITORY_LABEL].filter((key) => key in labels),
  ...POD_DISK_INDEXES.clusterIndexes,
};

/** Enough to pull the images and to boot the test guest. */
const AGENT_START_MS = 300_000;

/** Identifies a placement. Its ID alone would not, because any pod can have that as a label. */
export const instanceKey = (namespace: string | undefined, instanceId = ''): string => `${namespace}/${instanceId}`;

const instanceKeyOf = ({ metadata }: CachedPod): string =>
  instanceKey(metadata.namespace, metadata.labels?.[INSTANCE_LABEL]);

export class ClusterCache {
  readonly nodes = new ObjectStore<Node>({ trim: trimNode });
  readonly pods: ObjectStore<CachedPod>;
  readonly storage: StorageCache;
  /** Only those of VMs. */
  readonly budgets = new ObjectStore<KubernetesObject & { spec?: object }>();
  readonly userBudgets = new ObjectStore<DisruptionBudget>();
  /** Set if the controller has `--max-drain-seconds`. */
  deadlineAfter = (_startMs: number): DrainDeadline | undefined => undefined;
  /** `--kube-proxy-sync-seconds` describes only the controller's own cluster. */
  kubeProxySyncSeconds: number | undefined;
  /** A fencing operator may delete a Node right after its taint, before any workflow has observed that. */
  readonly #deletedOutOfService = new Set<string>();

  /** With `namespaces`, the cache shows no pod or claim of a VM in any other, even if its watches cover the cluster. */
  constructor(namespaces?: readonly string[]) {
    const isServed = ({ metadata }: KubernetesObject): boolean =>
      metadata.namespace === SYSTEM_NAMESPACE || (namespaces?.includes(metadata.namespace ?? '') ?? true);
    this.pods = new ObjectStore<CachedPod>({
      trim: (pod) => trimPod(pod, isServed(pod)),
      indexes: POD_INDEXES,
      clusterIndexes: POD_CLUSTER_INDEXES,
    });
    this.storage = new StorageCache(this.pods, isServed);
    this.nodes.onChange(({ kind, object }) => {
      if (kind === 'deleted' && isOutOfService(object)) this.#deletedOutOfService.add(object.metadata.name);
      else this.#deletedOutOfService.delete(object.metadata.name);
    });
  }

  /** Ignores the claims and budgets, so that a VM can be stopped while their watches fail. Their readers check them. */
  isFresh(): boolean {
    return this.nodes.isFresh() && this.pods.isFresh() && this.pods.in(SYSTEM_NAMESPACE).isFresh();
  }

  /** With the `tolerations` of a VM, any other NoExecute taint counts as a drain. */
  describeNode(name: string, tolerations?: readonly object[]): NodeDescription {
    const node = this.nodes.get({ name });
    if (node === undefined)
      return { node: 'Missing', isFenced: true, isOutOfService: this.#deletedOutOfService.has(name) };
    const drainingTaints = tolerations ? listDrainingTaints(node, tolerations) : [];
    return {
      node: isNodeReady(node) ? 'Ready' : 'NotReady',
      isCordoned: isCordoned(node),
      isBeingRemoved: isBeingRemoved(node),
      ...this.#describeDrain(node, drainingTaints),
      ...(drainingTaints.length > 0 && { isCordoned: true, isDrained: true, drainingTaints }),
      isFenced: isOutOfService(node),
      isOutOfService: isOutOfService(node),
      hasUniqueCpu: this.#hasUniqueCpu(name),
      kubeletVersion: node.status?.nodeInfo?.kubeletVersion,
    };
  }

  /** The cap counts from the start of the drain. Without a hold pod, which the cap itself lets go, only the cordon is known. */
  #describeDrain(node: Node, taints: readonly Taint[]): Pick<Instance, 'isDrained' | 'drainDeadline'> {
    if (!isCordoned(node) && taints.length === 0) return {};
    const hold = this.pods.get(holdPodRef(node.metadata.name, 'hold'));
    const drainedMs = parseTimestampMs(isCordoned(node) ? drainedAtOf(hold) : undefined);
    const countsFromCordon = hold === undefined || isBeingRemoved(node);
    const starts = [
      countsFromCordon ? (findCordonTimeMs(node) ?? Number.NaN) : drainedMs,
      ...taints.map(({ key }) => parseTimestampMs(taintDatesOf(hold)[key])),
    ].filter(Number.isFinite);
    const drainDeadline = starts.length > 0 ? this.deadlineAfter(Math.min(...starts)) : undefined;
    if (countsFromCordon) return { isDrained: isBeingRemoved(node) || drainDeadline?.hasPassed, drainDeadline };
    return starts.length > 0 ? { isDrained: true, drainDeadline } : {};
  }

  listHeldNodes(): string[] {
    return this.pods
      .in(SYSTEM_NAMESPACE)
      .byIndex('hold')
      .flatMap(({ spec }) => spec.nodeName ?? []);
  }

  /** Whether the node's kubelet would admit these pods beside those that it has. */
  hasRoomFor(name: string, added: readonly Pod[]): boolean {
    const node = this.nodes.get({ name });
    if (node === undefined) return false;
    const needed = added.map(podRequests);
    const all = [...this.pods.byClusterIndex('node', name).flatMap(({ requests }) => requests ?? []), ...needed];
    const allocatable = allocatableOf(node);
    return (['cpuMillis', 'memoryMiB', 'pods'] as const)
      .filter((resource) => needed.some((each) => each[resource] > 0))
      .every((resource) => all.reduce((sum, each) => sum + each[resource], 0) <= allocatable[resource]);
  }

  /** Undefined unless the claim's volume is local to a node that exists. */
  findNodeOfClaim(namespace: string, claimName: string): string | undefined {
    const retained = this.storage.findRetainedVolume({ namespace, name: claimName })?.volume.spec?.nodeAffinity
      ?.required;
    const nodeTerms = this.storage.findVolumeClaim(namespace, claimName)?.nodeTerms ?? retained?.nodeSelectorTerms;
    const [term, ...others] = nodeTerms ?? [];
    if (term === undefined || others.length > 0) return undefined;
    const nodes = this.nodes.list().map(({ metadata: { name, labels = {} } }) => ({ name, labels }));
    return nodes.find((node) => isOneNode(term, node.name) && reachesVolumeClaim({ nodeTerms }, node))?.name;
  }

  #hasUniqueCpu(node: string): boolean {
    const own = this.runtimeOf(node);
    if (own?.cpuFingerprint === undefined) return false;
    const isTwin = ({ spec, runtime }: CachedPod): boolean => spec.nodeName !== node && hasSameCpu(own, runtime ?? {});
    return !this.pods.byClusterIndex('cpu', own.cpuFingerprint).some(isTwin) && this.listVmNodes().length > 1;
  }

  runtimeOf(node: string): NodeRuntime | undefined {
    return this.pods.byClusterIndex('runtime', node)[0]?.runtime;
  }

  failedAgentOf(node: string): FailedNodeAgent | undefined {
    return this.pods.byClusterIndex('failedNodeAgent', node)[0]?.failedNodeAgent;
  }

  /** A ready node whose agent is about to send its first report. */
  findStartingAgent(nowMs: number): string | undefined {
    return this.pods
      .byClusterIndex('starting', 'true')
      .filter(({ startingSince = '' }) => nowMs - Date.parse(startingSince) < AGENT_START_MS)
      .map(({ spec }) => spec.nodeName ?? '')
      .find((node) => this.describeNode(node).node === 'Ready' && this.runtimeOf(node) === undefined);
  }

  listAgentFailures(): NodeFailure[] {
    return this.pods
      .clusterIndexKeys('failedNodeAgent')
      .map((name) => ({ name, message: this.failedAgentOf(name)?.message ?? '' }));
  }

  /** Those with a ready node agent. */
  listVmNodes(): string[] {
    return this.pods.clusterIndexKeys('runtime');
  }

  /** The `instanceKey` of each placement that has a pod. */
  listInstances(): string[] {
    return [...new Set(this.pods.byClusterIndex('hasLabel', INSTANCE_LABEL).map(instanceKeyOf))];
  }

  listResticPods(): readonly CachedPod[] {
    return this.pods.byClusterIndex('hasLabel', REPOSITORY_LABEL);
  }

  /** The pods of `placedInstances` (by `instanceKey`) are left out of the requests, because their placements already count. */
  listInventory(placedInstances: ReadonlySet<string>, onlyNode?: string): NodeInventory[] {
    const nodes = onlyNode === undefined ? this.nodes.list() : [this.nodes.get({ name: onlyNode }) ?? []].flat();
    return nodes.flatMap((node) => {
      const { name, labels = {} } = node.metadata;
      const runtime = this.runtimeOf(name);
      if (runtime === undefined) return [];
      // A node's first VM brings these pods along.
      const missing = HOLD_ROLES.filter((role) => !this.pods.get(holdPodRef(name, role))?.requests?.pods);
      const otherPods = { cpuMillis: 0, memoryMiB: 0, pods: missing.length };
      for (const pod of this.pods.byClusterIndex('node', name)) {
        const { requests } = pod;
        if (requests === undefined || placedInstances.has(instanceKeyOf(pod))) continue;
        otherPods.cpuMillis += requests.cpuMillis;
        otherPods.memoryMiB += requests.memoryMiB;
        otherPods.pods += requests.pods;
      }
      const { taints = [] } = node.spec ?? {};
      return {
        name,
        labels,
        taints,
        isSchedulable: isNodeReady(node) && !isCordoned(node),
        allocatable: allocatableOf(node),
        otherPods,
        numaNodes: runtime.numaNodes,
        accelerator: runtime.accelerator,
        cpuVendor: runtime.cpuVendor,
        cpuFingerprint: runtime.cpuFingerprint,
        cpuSupport: runtime.cpuSupport,
        bridgeError: runtime.bridgeError,
        protocol: runtime.protocol,
      };
    });
  }
}

const isOutOfService = (node: Node): boolean =>
  !isNodeReady(node) && node.spec?.taints?.some(({ key }) => key === OUT_OF_SERVICE_TAINT) === true;

const isBeingRemoved = ({ spec }: Node): boolean =>
  spec?.taints?.some(({ key }) => REMOVAL_TAINTS.includes(key)) === true;

const isCordoned = (node: Node): boolean => node.spec?.unschedulable === true || isBeingRemoved(node);

function trimNode({ metadata, spec, status }: Node): Node {
  const { name, uid, resourceVersion, deletionTimestamp, labels } = metadata;
  const conditions = status?.conditions?.filter(({ type }) => type === 'Ready');
  return {
    metadata: { name, uid, resourceVersion, deletionTimestamp, labels },
    spec,
    status: {
      conditions,
      allocatable: status?.allocatable,
      nodeInfo: { kubeletVersion: status?.nodeInfo?.kubeletVersion },
    },
  };
}
