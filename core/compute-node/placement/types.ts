/** The input and the result of placement. */

import type { Allocation } from '../../../crds/compute/allocation.ts';
import type { ComputeClusterSpec } from '../../../crds/compute/compute-cluster.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { Candidate } from '../../../crds/compute/compute-node-status.ts';
import type { RootStorage } from '../../../crds/compute/disks.ts';
import type { Pod, Taint } from '../../../crds/kubernetes.ts';
import type { Disk, DiskRef, DiskRejection, VolumeClaim } from '../disks/disk.ts';
import type { DiskOwner, NodeReport, NumaNode } from '../protocol.ts';

export interface Resources {
  cpuMillis: number;
  memoryMiB: number;
  pods: number;
}

export type NodeCpu = Partial<Pick<NodeReport, 'accelerator' | 'cpuVendor' | 'cpuFingerprint' | 'cpuSupport'>>;

/** A node whose node agent has reported. */
export interface NodeInventory extends NodeCpu {
  name: string;
  labels: Record<string, string>;
  taints: Taint[];
  /** Ready and not cordoned. */
  isSchedulable: boolean;
  allocatable: Resources;
  /** Requests of the pods that no ComputeNode's placement accounts for. */
  otherPods: Resources;
  numaNodes: NumaNode[];
  /** Why the TAP device failed the node agent's check. Every mode but User needs it. */
  bridgeError?: string;
  /** Of the node agent, whose image the VM's agent gets. */
  protocol?: number;
}

export interface NodeFailure {
  name: string;
  message: string;
}

export interface ClusterStorage {
  /** False until the namespace's claims and the volumes are listed. */
  isKnownIn(namespace: string): boolean;
  /** Undefined until the StorageClasses are listed. */
  hasDefaultClass(): boolean | undefined;
  findVolumeClaim(namespace: string, name: string): VolumeClaim | undefined;
  /** There are several if a user has copied the directory to another node. */
  findLocalDisks(id: string): { node: string; owner?: DiskOwner }[];
  /** The namespace's disks that have this name or alias, including offline ones. */
  findDisks(namespace: string, name: string): Disk[];
  /** The namespace's pods that mount the disk and have not ended. */
  podsUsing(namespace: string, disk: DiskRef): readonly Pod[];
}

export interface ClusterInventory extends Pick<ComputeClusterSpec, 'cordoned' | 'taints' | 'weight'> {
  name: string;
  /** Allocations are matched by UID, because two ComputeClusters can refer to one cluster. */
  uid: string;
  /** Absent for the implicit local cluster, which is in every zone. */
  availabilityZone?: string;
  labels: Record<string, string>;
  isReachable: boolean;
  nodes: NodeInventory[];
  /** The nodes that are not in `nodes` because their agent has failed. */
  agentFailures?: NodeFailure[];
  storage: ClusterStorage;
}

export interface PlacementPolicy {
  /** vCPUs per host CPU. Memory is never overcommitted. */
  cpuOvercommit: number;
  /** The share of a NUMA node's CPU and memory that VMs may use. */
  numaThresholdPercent: number;
  /** Among equally balanced choices, `pack` takes the fullest and `spread` the emptiest. */
  tieBreak: 'pack' | 'spread';
}

export interface MigrationConstraints {
  sourceNode: string;
  /** For a live migration: what the target must share with the source. */
  sameCpu?: NodeCpu;
  /** Reserves only what a copy of the disk needs, as near to room for the whole VM as possible. */
  isDiskOnly?: boolean;
  /** With `isDiskOnly`: the whole VM must fit now, although that room is not reserved. */
  needsRoom?: boolean;
  /** Finds a node as if no other migration were under way. */
  ignoresLimit?: boolean;
  /** The nodes whose own storage has a backup of the VM. Others are preferred. */
  backupNodes?: string[];
}

export interface PlacementInput {
  /** Set to place the target of a migration. */
  migration?: MigrationConstraints;
  /** If it already has a placement, only that cluster is considered, because its claim is there. */
  vm: ComputeNode;
  /** The rebuilt cluster that replaces the one of the placement. */
  restoreTo?: string;
  /** The cluster that has the backup of `spec.image.backup`. */
  backupClusterUid?: string;
  /** The name of the disk that a new VM takes back. */
  keptDisk?: string;
  clusters: ClusterInventory[];
  /** All other ComputeNodes. `placement`, `nextPlacement`, `proposedPlacement` and `migration.peer` hold resources and disks. */
  others: readonly ComputeNode[];
  policy: PlacementPolicy;
}

/** `message` names the spec field that could not be satisfied. */
export type PlacementResult = { candidates: Candidate[] } & (
  | { allocation: Allocation; diskOwner?: DiskOwner; rootStorage?: RootStorage }
  | { reason: 'NoCapacity' | 'NoMatchingCluster' | 'AddressInUse' | DiskRejection['reason']; message: string }
);
