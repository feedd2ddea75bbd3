/** The data disks that both pods of a migration can mount. */
import type { Allocation, AttachedDisk } from '../../../crds/compute/allocation.ts';
import type { VolumeClaim } from './disk.ts';

/** Records which claims are ReadWriteMany. A restore can replace a claim after the placement. */
export function withSharing<T extends Allocation>(allocation: T, claims: readonly VolumeClaim[] = []): T {
  const { machine } = allocation;
  if (machine?.dataDisks === undefined) return allocation;
  const dataDisks = machine.dataDisks.map((disk) => {
    const claim = claims.find(({ name }) => name === disk.claimName);
    return claim === undefined ? disk : { ...disk, isShared: claim.isShared };
  });
  return { ...allocation, machine: { ...machine, dataDisks } };
}

/** Undefined if there is none. */
export function listSharedDisks({ machine }: Allocation): AttachedDisk[] | undefined {
  const shared = machine?.dataDisks?.filter(({ isShared }) => isShared);
  return shared?.length ? shared : undefined;
}

/** For the claim that replaces one with these modes. ReadWriteOncePod would keep the restic pod out. */
export const replacementAccessModes = (accessModes: readonly string[] = []): string[] => [
  accessModes.includes('ReadWriteMany') ? 'ReadWriteMany' : 'ReadWriteOnce',
];
