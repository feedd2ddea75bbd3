/** Which disks a backup must have: all that its VM has or that the spec names, unless the spec excludes them. */

import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { RestoredDisk } from '../../../crds/compute/restore.ts';
import type { Cause } from '../../cause.ts';
import type { Backup } from '../../restic/backup.ts';
import { type NamedDisk, storageOf } from '../disks/data-disk-kinds.ts';
import { volumeClaimInUse } from '../restore/overrides.ts';

type DataDisk = NonNullable<ComputeNode['spec']['dataDisks']>[number];

const listAttached = ({ status }: ComputeNode): DataDisk[] => status?.placement?.machine?.dataDisks ?? [];

const listWanted = (vm: ComputeNode): DataDisk[] =>
  (vm.spec.dataDisks ?? []).map((disk) => ({
    ...disk,
    claimName: disk.claimName && volumeClaimInUse(vm, disk.claimName),
  }));

export const isExcluded = (vm: ComputeNode, disk: NamedDisk): boolean =>
  listWanted(vm).some((wanted) => storageOf(wanted) === storageOf(disk) && wanted.excludeFromBackups);

/** The root disk never is. */
export const isPlacedDiskExcluded = (vm: ComputeNode, { dataDisk, volume, isBesideRoot }: RestoredDisk): boolean =>
  dataDisk !== undefined && isExcluded(vm, { name: dataDisk, claimName: isBesideRoot ? undefined : volume });

/** The names under which the guest has the excluded disks. Undefined if there are none. */
export function listExcludedDisks(vm: ComputeNode): string[] | undefined {
  const names = listAttached(vm).flatMap((disk) => (isExcluded(vm, disk) ? disk.name : []));
  return names.length === 0 ? undefined : names;
}

/** Names the data disks that a backup of the disks `saved` would wrongly lack. Empty if there are none. */
export function describeUnsavedDisks(vm: ComputeNode, saved: readonly NamedDisk[]): string {
  const disks = new Map([...listAttached(vm), ...listWanted(vm)].map((disk) => [storageOf(disk), disk]));
  return [...disks.values()]
    .filter((disk) => !saved.map(storageOf).includes(storageOf(disk)) && !isExcluded(vm, disk))
    .map(({ name, claimName }) => `spec.dataDisks[${name}]${claimName === undefined ? '' : ` in ${claimName}`}`)
    .join(', ');
}

/** Why a backup of the VM as it is now must fail. A repository gets the attached disks, and a claim no data disk. */
export function findUnsavedDisks({ spec }: Backup, vm: ComputeNode): Cause | undefined {
  const isInClaim = spec.repository === undefined;
  const disks = describeUnsavedDisks(vm, isInClaim ? [] : listAttached(vm));
  if (disks === '') return undefined;
  const remedy = isInClaim
    ? 'A backup in a claim has only the root disk. Create a backup with spec.repository'
    : 'The VM does not have that disk yet. Restart it, or see its condition ChangeBlocked, and create another backup';
  return {
    reason: 'DiskNotIncluded',
    message: `The backup would lack ${disks} of ComputeNode ${spec.computeNode}. ${remedy}. To go without a disk, list it in spec.dataDisks with excludeFromBackups: true`,
  };
}
