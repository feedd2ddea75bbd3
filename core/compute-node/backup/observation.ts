/** What the controller knows about a backup's cluster, and about the VMs that it is copied from or to. */

import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { BackupRecord, ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { Cause } from '../../cause.ts';
import { isTerminating } from '../../pods/predicates.ts';
import { type Backup, isComplete } from '../../restic/backup.ts';
import { TRANSFER_ANNOTATION } from '../../restic/names.ts';
import type { ResticReport } from '../../restic/protocol.ts';
import type { ObservedRepository } from '../../restic/queue.ts';
import type { Instance } from '../observation.ts';
import type { OwnSide } from './side.ts';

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
