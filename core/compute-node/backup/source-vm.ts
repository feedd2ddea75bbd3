/** A backup names its VM, but belongs to the first VM of that name that it has seen. */
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import { type Backup, type BackupObservation, isOpen } from './observation.ts';

/** True if the backup has had a VM, and `vm`, which has that name now, is not the same. */
export function hasLostVm({ status }: ComputeNodeBackup, vm: ComputeNode | undefined): boolean {
  const uid = status?.computeNodeUid ?? status?.transfer?.computeNodeUid;
  if (uid !== undefined) return uid !== vm?.metadata.uid;
  // Before 0.5, only this time remained of an attempt that was withdrawn.
  if (status?.startedAt === undefined) return false;
  return vm === undefined || Date.parse(vm.metadata.creationTimestamp ?? '') > Date.parse(status.startedAt);
}

export function recordSourceVm(backup: Backup, { vms: [source] }: BackupObservation): Backup {
  if (!isOpen(backup) || source === undefined || hasLostVm(backup, source.vm)) return backup;
  return { ...backup, status: { ...backup.status, computeNodeUid: source.vm.metadata.uid } };
}
