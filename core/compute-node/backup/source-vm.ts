/** A backup names its VM, but belongs to the first VM of that name that it has seen. */

import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import { type Backup, isOpen } from '../../restic/backup.ts';
import type { BackupObservation } from './observation.ts';
import { hasBegunWithoutVm } from './old-formats.ts';

/** True if the backup has had a VM, and `vm`, which has that name now, is not the same. */
export function hasLostVm(backup: ComputeNodeBackup, vm: ComputeNode | undefined): boolean {
  const uid = backup.status?.computeNodeUid ?? backup.status?.transfer?.computeNodeUid;
  return uid === undefined ? hasBegunWithoutVm(backup, vm) : uid !== vm?.metadata.uid;
}

export function recordSourceVm(backup: Backup, { vms: [source] }: BackupObservation): Backup {
  if (!isOpen(backup) || source === undefined || hasLostVm(backup, source.vm)) return backup;
  return { ...backup, status: { ...backup.status, computeNodeUid: source.vm.metadata.uid } };
}
