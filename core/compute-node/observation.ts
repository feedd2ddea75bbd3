/** What the controller knows about a VM's cluster, node and pod. */

import type { Allocation, Placement } from '../../crds/compute/allocation.ts';
import type { ComputeBackupRepository } from '../../crds/compute/compute-backup-repository.ts';
import type { ComputeNode } from '../../crds/compute/compute-node.ts';
import type { ComputeNodeBackup } from '../../crds/compute/compute-node-backup.ts';
import type { ComputeNodeStatus } from '../../crds/compute/compute-node-status.ts';
import type { Pod, Taint } from '../../crds/kubernetes.ts';
import type { Cause } from '../cause.ts';
import type { DrainDeadline } from '../pods/drain-cap.ts';
import type { ResticPod } from '../restic/outcome.ts';
import { parseJson } from '../util/parse-json.ts';
import type { VmBackups } from './backup/side.ts';
import type { VolumeClaim } from './disks/disk.ts';
import { reservationOf } from './migration/record.ts';
import { INSTANCE_LABEL, POWER_REQUEST_ANNOTATION } from './names.ts';
import type { FailedNodeAgent } from './node-failure.ts';
import type { NodeRuntime, PowerRequest, PowerStatus } from './protocol.ts';

/** What a VM is to be restored from. Once a snapshot is pinned, `backup` is absent unless it has that snapshot. */
export interface RestoreSource {
  backup?: ComputeNodeBackup;
  repository?: ComputeBackupRepository;
}

export interface Instance {
  kind: 'instance';
  node: 'Ready' | 'NotReady' | 'Missing';
  isCordoned?: boolean;
  /** An autoscaler is about to delete the node. That counts as a cordon too. */
  isBeingRemoved?: boolean;
  /** The node is not only cordoned: its pods are being evicted, or it is being removed. */
  isDrained?: boolean;
  /** The NoExecute taints that the VM does not tolerate. They count as a cordon and a drain. */
  drainingTaints?: Taint[];
  drainDeadline?: DrainDeadline;
  /** The node is gone, or is not ready and has the out-of-service taint. */
  isFenced?: boolean;
  /** Like `isFenced`, but a Node that is gone counts only if it was seen to go with the taint. Its machine may run otherwise. */
  isOutOfService?: boolean;
  /** True if there are other nodes for VMs, and none has the CPU of this one. */
  hasUniqueCpu?: boolean;
  kubeletVersion?: string;
  /** Absent while the node agent is not ready. */
  runtime?: NodeRuntime;
  failedNodeAgent?: FailedNodeAgent;
  pod?: Pod;
  /** Absent until the agent of this pod has reported. */
  agent?: PowerStatus;
  /** The VM's claims that exist, and those still marked as used by it. Absent if the cluster's claims are not listed. */
  claims?: VolumeClaim[];
  /** True if the PodDisruptionBudget is known to be missing or edited. */
  lacksBudget?: boolean;
  /** Why the user's PodDisruptionBudgets do not allow the reboot of a migration that has begun. */
  budgetBlocker?: Cause;
  /** If the spec differs from the placement: its allocation on the same node, or why there is none. Absent if unknown. */
  change?: Allocation | Cause;
  /** The observation of `status.migration.peer`. */
  peer?: Instance;
  /** The node of the migration's reservation. */
  reservation?: Pick<Instance, 'node' | 'isCordoned' | 'isBeingRemoved'>;
  backups?: VmBackups;
  source?: RestoreSource;
  restorePod?: ResticPod;
}

/** What earlier ComputeNodes of the same namespace and name have left. */
export interface Leftovers {
  disks: string[];
  pods: string[];
}

export type VmObservation = { leftovers?: Leftovers; source?: RestoreSource } & (
  | Instance
  | { kind: 'unplaced' }
  /** The cluster stopped responding a short time ago. The phase is kept, and nothing is done. */
  | { kind: 'stale' }
  /** `successorUid` is the cluster that now has the name of the VM's cluster. */
  | ({ kind: 'unreachable'; successorUid?: string } & Cause)
);

export type InitializedStatus = ComputeNodeStatus &
  Required<Pick<ComputeNodeStatus, 'uuid' | 'mac' | 'power' | 'bootCount'>>;

/** A ComputeNode whose identity and power request are recorded. */
export type Vm = ComputeNode & { status: InitializedStatus };

/** A placed ComputeNode as it was read, before the controller has completed its status. */
export type StoredVm = ComputeNode & { status: { placement: Placement } };

export type PlacedVm = Vm & StoredVm;

export const isPlaced = <T extends ComputeNode>(vm: T): vm is T & StoredVm => vm.status?.placement !== undefined;

/** The JSON in a pod annotation, unless it is absent or malformed. */
export function readAnnotation<T>(pod: Pod | undefined, key: string): Partial<T> | undefined {
  return parseJson(pod?.metadata.annotations?.[key]);
}

/** The guest has only IPv4, which need not come first in a dual-stack cluster. */
export const addressOf = (pod: Pod | undefined): string | undefined =>
  pod?.status?.podIPs?.find(({ ip }) => !ip.includes(':'))?.ip ?? pod?.status?.podIP;

/** The sequence of the power request on the pod. A pod without one has never run a guest. */
export const deliveredSequence = (pod: Pod | undefined): number | undefined =>
  readAnnotation<PowerRequest>(pod, POWER_REQUEST_ANNOTATION)?.sequence;

/** True if there is no qemu process, and none can start before the controller sends another request. */
export function isPoweredOff({ pod, agent }: Instance): boolean {
  // A newer request in the status does not count until it is on the pod, so a quick start cannot skip an upgrade.
  return agent?.state === 'stopped' && deliveredSequence(pod) === agent.sequence;
}

/** False for a pod that belongs to no VM. */
export const isPodOfOtherVm = ({ metadata }: Pod, vm: ComputeNode): boolean => {
  const instanceId = metadata.labels?.[INSTANCE_LABEL];
  return instanceId !== undefined && !listInstanceIds(vm).includes(instanceId);
};

/** A VM has two during a migration. */
export const listInstanceIds = ({ status }: ComputeNode): string[] =>
  [status?.placement, status?.migration?.peer, reservationOf(status?.migration)].flatMap(
    (placement) => placement?.instanceId ?? [],
  );
