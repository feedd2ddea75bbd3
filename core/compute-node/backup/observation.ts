/** What the controller knows about a backup's cluster, and about the VMs that it is copied from or to. */

import type { ComputeBackupRepository } from '../../../crds/compute/compute-backup-repository.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type {
  BackupPhase,
  BackupRecord,
  BackupStatus,
  ComputeNodeBackup,
} from '../../../crds/compute/compute-node-backup.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { Cause } from '../../cause.ts';
import { isTerminating } from '../../pods/predicates.ts';
import type { Instance } from '../observation.ts';
import type { ResticReport } from '../restic/protocol.ts';
import { TRANSFER_ANNOTATION } from './names.ts';
import type { OwnSide } from './side.ts';

export type Backup = ComputeNodeBackup & { status: BackupStatus };

export type BackupSummary = Partial<Cause> & { phase: BackupPhase };

export interface ObservedVm {
  vm: ComputeNode;
  /** Absent unless the VM is placed and its cluster responds. */
  instance?: Instance;
}

/** Only objects that have the backup's label, so that a status copied from another backup cannot reach that one's. */
export interface BackupObjects extends OwnSide {
  kind: 'objects';
  clusterUid: string;
  /** The names of the claims that are not being deleted. */
  claims: string[];
  /** Those of them that have the record of a complete backup. */
  markedClaims: string[];
  /** The nodes that have the claim and the VM's root disk. Absent for network storage. */
  claimNode?: string;
  diskNode?: string;
  /** These two describe the restic pod of a backup to a repository. */
  report?: ResticReport;
  isStageBound?: boolean;
}

export interface ObservedRepository {
  object: ComputeBackupRepository | undefined;
  /** False if `object` comes from a cache that has not synced. */
  isKnown: boolean;
  /** Its backups that have a transfer, and those that wait only for the repository. */
  running: readonly ComputeNodeBackup[];
  queued: readonly ComputeNodeBackup[];
}

/** A claim with the backup's label and the record of a complete backup. */
export interface MarkedVolumeClaim {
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
  found?: MarkedVolumeClaim[];
  /** Set if the backup has `spec.repository`. */
  repository?: ObservedRepository;
}

export interface BackupPlanOptions {
  nowMs: number;
  /** How long a copy may take to get its pod, and then to begin. */
  timeoutMs: number;
  /** A UUID for the next attempt. */
  newId: string;
}

export const isComplete = ({ status }: ComputeNodeBackup): boolean => status?.completedAt !== undefined;

/** True if the backup is being taken, or is still to be. */
export const isOpen = (backup: ComputeNodeBackup): boolean =>
  !isComplete(backup) &&
  backup.status?.phase !== 'Failed' &&
  backup.spec.snapshot === undefined &&
  !isTerminating(backup);

/** Sorts the oldest first. */
export function compareAge({ metadata: a }: ComputeNodeBackup, { metadata: b }: ComputeNodeBackup): number {
  const [first, second] = [`${a.creationTimestamp} ${a.name}`, `${b.creationTimestamp} ${b.name}`];
  return Number(first > second) - Number(first < second);
}

export const findTransferVm = ({ status }: Backup, vms: readonly ObservedVm[]): ObservedVm | undefined =>
  vms.find(({ vm }) => vm.metadata.uid === status.transfer?.computeNodeUid);

export const isPodOfTransfer = ({ status }: Backup, { metadata }: Pod): boolean =>
  status.transfer !== undefined && metadata.annotations?.[TRANSFER_ANNOTATION] === status.transfer.id;

/** A backup that waits for its cluster says why. A complete one stays ready through a restart or a failed request. */
export function unobserved(
  backup: ComputeNodeBackup,
  reason: string,
  text: string,
): { kind: 'stale' } | ({ kind: 'unreachable' } & Cause) {
  if (isComplete(backup) && !isTerminating(backup)) return { kind: 'stale' };
  return { kind: 'unreachable', reason, message: `Cluster ${backup.status?.cluster}: ${text}` };
}
