/** Which disks a backup must have: all that its VM has or that the spec names, unless the spec excludes them. */
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { Cause } from '../../cause.ts';
import type { Backup } from '../../restic/backup.ts';
import { volumeClaimInUse } from '../restore/overrides.ts';
import { fieldOf } from '../restore/record.ts';

type DataDisk = NonNullable<ComputeNode['spec']['dataDisks']>[number];

const listAttached = ({ status }: ComputeNode): DataDisk[] => status?.placement?.machine?.dataDisks ?? [];

const listWanted = (vm: ComputeNode): DataDisk[] =>
  (vm.spec.dataDisks ?? []).map((disk) => ({ ...disk, claimName: volumeClaimInUse(vm, disk.claimName) }));

/** The claim decides, because until a restart a name can mean one claim in the spec and another in the guest. */
export const isExcluded = (vm: ComputeNode, claimName: string): boolean =>
  listWanted(vm).some((disk) => disk.claimName === claimName && disk.excludeFromBackups);

/** The names under which the guest has the excluded disks. Undefined if there are none. */
export function listExcludedDisks(vm: ComputeNode): string[] | undefined {
  const names = listAttached(vm).flatMap(({ name, claimName }) => (isExcluded(vm, claimName) ? name : []));
  return names.length === 0 ? undefined : names;
}

/** Names the data disks that a backup of the claims `saved` would wrongly lack. Empty if there are none. */
export function describeUnsavedDisks(vm: ComputeNode, saved: readonly string[]): string {
  const names = new Map([...listAttached(vm), ...listWanted(vm)].map(({ name, claimName }) => [claimName, name]));
  return [...names]
    .filter(([claimName]) => !saved.includes(claimName) && !isExcluded(vm, claimName))
    .map(([volume, dataDisk]) => `${fieldOf({ dataDisk, volume })} in ${volume}`)
    .join(', ');
}

/** Why a backup of the VM as it is now must fail. A repository gets the attached disks, and a claim no data disk. */
export function findUnsavedDisks({ spec }: Backup, vm: ComputeNode): Cause | undefined {
  const isInClaim = spec.repository === undefined;
  const disks = describeUnsavedDisks(vm, isInClaim ? [] : listAttached(vm).map(({ claimName }) => claimName));
  if (disks === '') return undefined;
  const remedy = isInClaim
    ? 'A backup in a claim has only the root disk. Create a backup with spec.repository'
    : 'The VM does not have that claim yet. Restart it, or see its condition ChangeBlocked, and create another backup';
  return {
    reason: 'DiskNotIncluded',
    message: `The backup would lack ${disks} of ComputeNode ${spec.computeNode}. ${remedy}. To go without a disk, list it in spec.dataDisks with excludeFromBackups: true`,
  };
}
