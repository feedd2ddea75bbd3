/** Which disks of a VM went with its node, and whether a backup can replace them. */
import type { BackupSnapshotStatus } from '../../../crds/compute/backup-snapshot.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import type { RestoredDisk } from '../../../crds/compute/restore.ts';
import type { Cause } from '../../cause.ts';
import { findNewestGoodBackup, isGoodBackup } from '../../restic/listed.ts';
import { isPlacedDiskExcluded } from '../backup/disks.ts';
import { isLocalTo, isNodeLocal, type VolumeClaim } from '../disks/disk.ts';
import { CLAIMS_UNKNOWN } from '../disks/resolve.ts';
import type { Instance, StoredVm } from '../observation.ts';
import { DISK_MISSING } from '../protocol.ts';
import { volumeClaimInUse } from './overrides.ts';
import { activeRestore, bytesOf, fieldOf, listPlacedDisks } from './record.ts';

/** A claim that is no longer bound was deleted and created again, and is empty. */
const isLost = (claim: VolumeClaim | undefined, node: string): boolean =>
  claim === undefined || claim.isTerminating || claim.capacityMiB === undefined || isLocalTo(claim, node);

/** The disks of the placement that `vm.spec` still has, under the names that it gives them. */
function listWantedDisks(vm: StoredVm): RestoredDisk[] {
  return listPlacedDisks(vm).flatMap((disk) => {
    if (disk.dataDisk === undefined) return disk;
    const wanted = vm.spec.dataDisks?.find(({ name, claimName }) =>
      claimName === undefined
        ? disk.isBesideRoot && name === disk.dataDisk
        : volumeClaimInUse(vm, claimName) === disk.volume,
    );
    return wanted === undefined ? [] : { ...disk, dataDisk: wanted.name };
  });
}

interface NamedBackup {
  /** Absent if none was given. */
  name?: string;
  backup?: ComputeNodeBackup;
}

/** Undefined if that depends on claims that are not listed. */
export function listLostDisks(vm: StoredVm, { claims }: Pick<Instance, 'claims'>): RestoredDisk[] | undefined {
  const { placement } = vm.status;
  const isLocal = ({ dataDisk }: RestoredDisk): boolean => dataDisk === undefined && isNodeLocal(vm, placement);
  const wanted = listWantedDisks(vm);
  const disks = wanted.filter(({ isBesideRoot }) => !isBesideRoot);
  if (claims === undefined && !disks.every(isLocal)) return undefined;
  const lost = disks.filter(
    (disk) =>
      isLocal(disk) ||
      isUnfinished(vm, disk) ||
      isLost(
        claims?.find((claim) => claim.name === disk.volume),
        placement.node,
      ),
  );
  // The files beside the root disk go with it.
  return wanted.filter(({ volume }) => lost.some((disk) => disk.volume === volume));
}

/** Returns the disks to restore, or why the VM cannot be recovered. */
export function findLostDisks(
  vm: StoredVm,
  instance: Pick<Instance, 'claims'>,
  { name, backup }: NamedBackup,
): RestoredDisk[] | Cause {
  const lost = listLostDisks(vm, instance);
  if (lost === undefined) return { reason: 'ClaimsUnknown', message: `The disks cannot be checked: ${CLAIMS_UNKNOWN}` };
  if (lost.length === 0) return lost;
  const excluded = lost.filter((disk) => isPlacedDiskExcluded(vm, disk));
  if (excluded.length > 0) return unusable(describeLoss(excluded, 'it excludes from backups'));
  if (name === undefined)
    return unusable(`backup: the VM needs one, because it has lost ${lost.map(fieldOf).join(', ')}`);
  const snapshot = checkBackup(vm, { name, backup });
  if ('reason' in snapshot) return snapshot;
  const missing = lost.filter((disk) => bytesOf(snapshot, disk) === undefined).map(fieldOf);
  return missing.length === 0
    ? lost
    : unusable(
        `backup: ComputeNodeBackup ${name} lacks ${missing.join(', ')}. To recover the VM without that data, remove it from the spec`,
      );
}

/** `reason` says why nothing replaces the disks. */
export function describeLoss(disks: readonly RestoredDisk[], reason: string): string {
  const otherwise = disks.some(({ isBesideRoot }) => isBesideRoot) ? '' : ', or name a new claim';
  return `The VM has lost ${disks.map(fieldOf).join(', ')}, which ${reason}. To go on without that data, remove the entry${otherwise}`;
}

/** The data disks that are known to be gone from a node that works. The pod that carries a file finds any other loss. */
export function listMissingDataDisks(
  vm: StoredVm,
  { claims, agent }: Pick<Instance, 'claims' | 'agent'>,
): RestoredDisk[] {
  const { placement, dataDiskFiles = [] } = vm.status;
  const isGone = (volume: string): boolean =>
    claims?.some(({ name, isTerminating }) => name === volume && !isTerminating) === false;
  return listWantedDisks(vm).filter(({ dataDisk, volume, isBesideRoot }) => {
    if (!isBesideRoot) return dataDisk !== undefined && isGone(volume);
    if (!isNodeLocal(vm, placement) && isGone(volume)) return true;
    return agent?.reason === DISK_MISSING && !dataDiskFiles.some(({ name }) => name === dataDisk);
  });
}

const unusable = (message: string): Cause => ({ reason: 'BackupUnusable', message });

/** Returns the snapshot, if it is a good one of this VM. */
export function checkBackup(vm: StoredVm, { name, backup }: NamedBackup): BackupSnapshotStatus | Cause {
  const subject = `backup: ComputeNodeBackup ${name}`;
  if (backup === undefined) return { reason: 'BackupNotFound', message: `${subject} does not exist` };
  const snapshot = backup.status?.snapshot;
  if (snapshot?.vm === undefined) return unusable(`${subject} is not a complete backup in a repository`);
  if (!isGoodBackup(backup))
    return unusable(`${subject} ${snapshot.problem ? `has the problem ${snapshot.problem}` : 'is being forgotten'}`);
  if (findNewestGoodBackup([backup], { name: vm.metadata.name, uuid: vm.status.uuid }) !== undefined) return snapshot;
  return unusable(
    `${subject} is of another VM, ${snapshot.vm.namespace}/${snapshot.vm.name} with UUID ${snapshot.vm.uuid}`,
  );
}

/** A volume of an earlier attempt may be empty, or have a disk of another backup. */
function isUnfinished(vm: StoredVm, disk: RestoredDisk): boolean {
  const restore = activeRestore(vm);
  if (restore === undefined || bytesOf(restore, disk) === undefined) return false;
  return !restore.disks?.some(({ volume, isKept, isBesideRoot }) => isKept && !isBesideRoot && volume === disk.volume);
}
