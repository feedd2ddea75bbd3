/** What the controller knows about a backup's cluster, and about the VMs that it is copied from or to. */
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { BackupRecord, BackupStatus, ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { Cause, Instance } from '../observation.ts';
import { TRANSFER_ANNOTATION } from './names.ts';
import type { Side } from './side.ts';

export type Backup = ComputeNodeBackup & { status: BackupStatus };

export interface ObservedVm {
  vm: ComputeNode;
  /** Absent unless the VM is placed and its cluster responds. */
  instance?: Instance;
}

/** Only objects that have the backup's label, so that a status copied from another backup cannot reach that one's. */
export interface BackupObjects extends Side {
  kind: 'objects';
  clusterUid: string;
  /** The names of the claims that are not being deleted. */
  claims: string[];
  /** Those of them that have the record of a complete backup. */
  markedClaims: string[];
}

/** A claim with the backup's label and the record of a complete backup. */
export interface MarkedClaim {
  cluster: string;
  clusterUid: string;
  claimName: string;
  record: BackupRecord;
}

export interface BackupObservation {
  /** `none` until the backup has a cluster. `stale` if that stopped responding a short time ago. */
  cluster: BackupObjects | { kind: 'none' | 'stale' } | ({ kind: 'unreachable' } & Cause);
  /** The VM of the spec, or once the backup is complete, those that are to be restored from it. */
  vms: ObservedVm[];
  /** In all clusters. Looked for only while the status is not that of a complete backup. */
  found?: MarkedClaim[];
}

export interface BackupPlanOptions {
  nowMs: number;
  /** How long a copy may take to get its pod, and then to begin. */
  timeoutMs: number;
  /** A UUID for the next attempt. */
  newId: string;
}

export const isComplete = ({ status }: ComputeNodeBackup): boolean => status?.completedAt !== undefined;

export const findTransferVm = ({ status }: Backup, vms: readonly ObservedVm[]): ObservedVm | undefined =>
  vms.find(({ vm }) => vm.metadata.uid === status.transfer?.computeNodeUid);

export const isPodOfTransfer = ({ status }: Backup, { metadata }: Pod): boolean =>
  status.transfer !== undefined && metadata.annotations?.[TRANSFER_ANNOTATION] === status.transfer.id;
