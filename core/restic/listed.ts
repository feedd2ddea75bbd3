/** The status of a backup that is in a repository. It is the same whether this cluster took the backup or only listed it. */

import { COMPUTE_GROUP } from '../../crds/api.ts';
import type { BackupStatus, ComputeNodeBackup } from '../../crds/compute/compute-node-backup.ts';
import type { RecordedServer } from '../../crds/compute/world-backup.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import type { ListedSnapshot } from './protocol.ts';
import { ROOT_FILE, subjectOf, UEFI_FILE } from './record.ts';

/** The name of the ComputeBackupSchedule, on the backups that it has created. */
export const SCHEDULE_LABEL = `${COMPUTE_GROUP}/schedule`;
/** On a ComputeNodeBackup, its `status.snapshot.id` asks to remove that snapshot, and then the object. */
export const FORGET_ANNOTATION = `${COMPUTE_GROUP}/forget`;
/** The snapshot ID, on a claim that was created to restore it. A restore overwrites only block volumes that have it. */
export const RESTORE_OF_ANNOTATION = `${COMPUTE_GROUP}/restore-of`;
/** On a claim whose restore has ended. Removing the other annotation is not enough, because a GitOps tool would put it back. */
export const RESTORED_ANNOTATION = `${COMPUTE_GROUP}/restored`;

export const serverOf = ({ spec, status }: ComputeNodeBackup): RecordedServer | undefined =>
  status?.snapshot?.world?.server ?? spec.atStop?.server ?? status?.server;

/** The snapshot that a claim was created for, until a guest may have written to the claim. */
export function awaitedSnapshotOf(claim: KubernetesObject | undefined): string | undefined {
  const annotations = claim?.metadata.annotations ?? {};
  return annotations[RESTORED_ANNOTATION] === undefined ? annotations[RESTORE_OF_ANNOTATION] : undefined;
}

export function toCompletedStatus({ id, record }: ListedSnapshot, completedAt: string = record.takenAt): BackupStatus {
  const { takenAt } = record;
  if ('world' in record) {
    const { world } = record;
    return {
      phase: 'Completed',
      completedAt,
      consistency: world.consistency,
      snapshot: { id, takenAt, world, files: [] },
    };
  }
  const { capture, vm, files } = record;
  return {
    phase: 'Completed',
    completedAt,
    ...capture,
    sizeGiB: Math.ceil((files.find(({ name }) => name === ROOT_FILE)?.virtualBytes ?? 0) / 2 ** 30),
    firmware: files.some(({ name }) => name === UEFI_FILE) ? 'UEFI' : 'BIOS',
    source: { uuid: vm.uuid, mac: vm.mac, skippedDataDisks: vm.skippedDataDisks },
    snapshot: { id, takenAt, vm, files },
  };
}

export const isBeingForgotten = ({ metadata, status }: ComputeNodeBackup): boolean =>
  status?.snapshot !== undefined && metadata.annotations?.[FORGET_ANNOTATION] === status.snapshot.id;

/** Whether the backup is in a repository, and nothing is known against its data. */
export const isGoodBackup = (backup: ComputeNodeBackup): boolean =>
  backup.status?.snapshot !== undefined && backup.status.snapshot.problem === undefined && !isBeingForgotten(backup);

/** A name alone could be that of an earlier VM or claim, and a UUID alone that of a copy. */
export function findNewestGoodBackup(
  backups: readonly ComputeNodeBackup[],
  vm: { name: string; uuid?: string },
): ComputeNodeBackup | undefined {
  const takenAtMs = ({ status }: ComputeNodeBackup): number => Date.parse(status?.snapshot?.takenAt ?? '');
  const isOfVm = ({ metadata, status }: ComputeNodeBackup): boolean => {
    const { namespace, name, uuid } = status?.snapshot ? subjectOf(status.snapshot) : {};
    return namespace === metadata.namespace && name === vm.name && uuid === vm.uuid;
  };
  return backups
    .filter((backup) => isGoodBackup(backup) && isOfVm(backup))
    .toSorted((a, b) => takenAtMs(b) - takenAtMs(a))[0];
}
