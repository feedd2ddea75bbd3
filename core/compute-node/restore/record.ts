/** Reads and begins `status.restore`. */

import type { DiskPeriod } from '../../../crds/compute/backup-snapshot.ts';
import type { ComputeBackupRepository } from '../../../crds/compute/compute-backup-repository.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import type { Restore, RestoredDisk } from '../../../crds/compute/restore.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { RESTORES_LABEL } from '../../restic/protocol.ts';
import { dataDiskFile, ROOT_FILE } from '../../restic/record.ts';
import { diskName, rootDiskOf } from '../disks/disk.ts';
import type { StoredVm } from '../observation.ts';
import { builtSpec } from '../rebuild/source.ts';
import { lineageUpTo } from './lineage.ts';

/** While there is one, the VM's pod gets no power request. */
export const activeRestore = ({ status }: ComputeNode): Restore | undefined =>
  status?.restore?.completedAt === undefined ? status?.restore : undefined;

/** Copies all that the restore needs, so that a deleted or replaced ComputeNodeBackup cannot change it. */
export function beginRestore(id: string, backup: ComputeNodeBackup, known: DiskPeriod[] = []): Restore | undefined {
  const { metadata, spec, status } = backup;
  if (spec.repository === undefined || status?.snapshot?.vm === undefined) return undefined;
  const { id: snapshot, takenAt, files } = status.snapshot;
  const { namespace, name, uuid, hasUserData, addresses } = status.snapshot.vm;
  const source = { namespace, name, uuid, hasUserData, addresses };
  const lineage = lineageUpTo(backup, known);
  return { id, backup: metadata.name, repository: spec.repository, snapshot, takenAt, source, files, lineage };
}

/** All attempts share the name, so the API server admits one only once the last is gone. */
export const restorePodName = ({ metadata, status }: StoredVm): string =>
  `restore-${metadata.name}-${status.placement.instanceId.slice(0, 8)}`;

export const isRestorePodOf = ({ metadata }: Pod, vm: ComputeNode): boolean =>
  vm.status?.placement !== undefined && metadata.labels?.[RESTORES_LABEL] === vm.metadata.name;

export const removesData = ({ status }: ComputeBackupRepository): boolean => status?.task?.removesData === true;

export const fileOf = ({ dataDisk }: RestoredDisk): string =>
  dataDisk === undefined ? ROOT_FILE : dataDiskFile(dataDisk);

export const fieldOf = ({ dataDisk }: RestoredDisk): string =>
  dataDisk === undefined ? 'spec.root' : `spec.dataDisks[${dataDisk}]`;

/** Undefined if the snapshot lacks the disk. */
export const bytesOf = ({ files }: Pick<Restore, 'files'>, disk: RestoredDisk): number | undefined =>
  files.find(({ name }) => name === fileOf(disk))?.virtualBytes;

export function listPlacedDisks(vm: StoredVm): RestoredDisk[] {
  const { placement } = vm.status;
  const root = { volume: diskName(rootDiskOf(vm, placement)) };
  const dataDisks = (placement.machine?.dataDisks ?? []).map(({ name, claimName }) =>
    claimName === undefined ? { dataDisk: name, ...root, isBesideRoot: true } : { dataDisk: name, volume: claimName },
  );
  return [root, ...dataDisks];
}

export const includesDisk = (disks: readonly RestoredDisk[] | undefined, { dataDisk, volume }: RestoredDisk): boolean =>
  disks?.some((each) => each.dataDisk === dataDisk && each.volume === volume) === true;

/** Follows the placement, so a data disk that is added or gets another claim meanwhile is restored too. */
export const listPendingDisks = (vm: StoredVm, restore: Restore): RestoredDisk[] =>
  listPlacedDisks(vm).filter((disk) => bytesOf(restore, disk) !== undefined && !includesDisk(restore.disks, disk));

/** True if the snapshot can stand in for the Secret of `spec.userDataSecretRef`. */
export const offersUserData = (vm: ComputeNode): boolean =>
  builtSpec(vm).userDataSecretRef !== undefined && activeRestore(vm)?.source.hasUserData === true;

export const awaitsUserData = (vm: StoredVm): boolean =>
  offersUserData(vm) && vm.status.restore?.userDataFor !== vm.status.placement.instanceId;
