/** The size of a data disk follows its claim, which only the user expands, or else its `sizeGiB`. */

import type { AttachedDisk } from '../../../crds/compute/allocation.ts';
import type { Cause } from '../../cause.ts';
import { SATA_GROWS } from '../emulated-devices.ts';
import type { Instance, PlacedVm } from '../observation.ts';
import type { DataDisk } from '../protocol.ts';
import { dataFileGiB, listExpectedFiles, listInClaims } from './data-disk-kinds.ts';
import type { VolumeClaim } from './disk.ts';
import { explainLackOfRoom, hasRoomForDisks } from './growth.ts';
import { roomMiB } from './volume-claim-size.ts';

export function toDefinedDisk(vm: PlacedVm, disk: AttachedDisk, instance: Pick<Instance, 'claims'>): DataDisk {
  if (disk.claimName !== undefined) return withGrowth(disk, instance.claims);
  const sizeMiB = dataFileGiB(vm, disk.name) * 1024;
  return { ...disk, sizeMiB, growToMiB: hasRoomForDisks(vm, instance) ? sizeMiB : undefined };
}

/** A file grows only after an expansion, because a user may have put a smaller disk in the claim on purpose. */
export function withGrowth(disk: AttachedDisk, claims: readonly VolumeClaim[] = []): DataDisk {
  const claim = claims.find(({ name }) => name === disk.claimName);
  if (claim?.capacityMiB === undefined) return disk;
  if (disk.volumeMode === 'Block') return { ...disk, growToMiB: claim.capacityMiB };
  return roomMiB(claim) > (disk.sizeMiB ?? Number.POSITIVE_INFINITY) ? { ...disk, growToMiB: roomMiB(claim) } : disk;
}

function explainFileSize(vm: PlacedVm, instance: Instance): Cause | undefined {
  for (const { name, sizeGiB } of vm.spec.dataDisks ?? [])
    if (sizeGiB !== undefined && sizeGiB < dataFileGiB(vm, name))
      return {
        reason: 'CannotShrink',
        message: `spec.dataDisks[${name}].sizeGiB is ${sizeGiB}, but the disk has ${dataFileGiB(vm, name)} GiB and never shrinks`,
      };
  if (listExpectedFiles(vm).length === 0 || hasRoomForDisks(vm, instance)) return undefined;
  const effect = 'spec.root and spec.dataDisks share a claim, so no disk grows, and a new one gets only what is left';
  return explainLackOfRoom(vm, instance, effect);
}

/** Why a data disk does not have the size that its claim or its entry asks for. */
export function explainDataDiskSize(vm: PlacedVm, instance: Instance): Cause | undefined {
  const { claims, agent } = instance;
  const ofFile = explainFileSize(vm, instance);
  if (ofFile !== undefined) return ofFile;
  for (const { name, claimName } of listInClaims(vm.status.placement.machine)) {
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
