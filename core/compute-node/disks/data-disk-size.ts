/** The size of a data disk follows its claim, which only the user expands. */
import type { AttachedDisk } from '../../../crds/compute/allocation.ts';
import type { Cause } from '../../cause.ts';
import { SATA_GROWS } from '../emulated-devices.ts';
import type { Instance, PlacedVm } from '../observation.ts';
import type { DataDisk } from '../protocol.ts';
import type { VolumeClaim } from './disk.ts';
import { diskSizeFor } from './volume-claim-size.ts';

/** A volume can be far larger than the request, as when many claims share one NFS export. */
const roomMiB = ({ requestMiB, capacityMiB = requestMiB }: VolumeClaim): number =>
  diskSizeFor(Math.min(requestMiB, capacityMiB));

/** A disk that stays attached keeps its `sizeMiB`, against which an expansion is recognized. */
export function attachedSizeMiB(claim: VolumeClaim, attached: readonly AttachedDisk[] = []): number {
  const earlier = attached.find(({ claimName }) => claimName === claim.name)?.sizeMiB;
  return Math.min(earlier ?? Number.POSITIVE_INFINITY, roomMiB(claim));
}

/** A file grows only after an expansion, because a user may have put a smaller disk in the claim on purpose. */
export function withGrowth(disk: AttachedDisk, claims: readonly VolumeClaim[] = []): DataDisk {
  const claim = claims.find(({ name }) => name === disk.claimName);
  if (claim?.capacityMiB === undefined) return disk;
  if (disk.volumeMode === 'Block') return { ...disk, growToMiB: claim.capacityMiB };
  return roomMiB(claim) > (disk.sizeMiB ?? Number.POSITIVE_INFINITY) ? { ...disk, growToMiB: roomMiB(claim) } : disk;
}

/** Why a data disk is smaller than its claim asks for. */
export function explainDataDiskSize({ status }: PlacedVm, { claims, agent }: Instance): Cause | undefined {
  for (const { name, claimName } of status.placement.machine?.dataDisks ?? []) {
    const { requestMiB = 0, capacityMiB = requestMiB } = claims?.find((claim) => claim.name === claimName) ?? {};
    if (capacityMiB < requestMiB)
      return {
        reason: 'WaitingForClaim',
        message: `spec.dataDisks[${name}]: PersistentVolumeClaim ${claimName} requests ${requestMiB} MiB, but has ${capacityMiB} MiB. See its events`,
      };
  }
  const message = agent?.dataDiskGrowthError;
  if (message !== undefined) return { reason: 'GrowthFailed', message };
  const waiting = agent?.dataDiskAwaitingBoot;
  if (waiting === undefined) return undefined;
  return { reason: 'WaitingForGuest', message: `spec.dataDisks[${waiting}]: the disk grows ${SATA_GROWS}` };
}
