import type { Cause } from '../../cause.ts';
import { requestedStorageOf } from '../defaults.ts';
import { SATA_GROWS } from '../emulated-devices.ts';
import type { Instance, PlacedVm } from '../observation.ts';
import { isImporting } from '../rebuild/source.ts';
import { listExpectedFiles } from './data-disk-kinds.ts';
import { isNodeLocal, rootDiskOf, type VolumeClaim } from './disk.ts';
import { CLAIMS_UNKNOWN } from './resolve.ts';
import { diskSizeFor, imageRoomGiB, rootVolumeClaimGiB } from './volume-claim-size.ts';

type Claims = Pick<Instance, 'claims'>;

const FIELD = 'spec.root.sizeGiB';

const rootClaimOf = (vm: PlacedVm, { claims }: Claims): VolumeClaim | undefined =>
  claims?.find(({ name }) => name === rootDiskOf(vm, vm.status.placement).claimName);

/** For the root disk and the files beside it. A disk that outgrew its claim would pause the guest once that is full. */
export function hasRoomForDisks(vm: PlacedVm, instance: Claims): boolean {
  const { isManaged, isUnlimited, capacityMiB = 0 } = rootClaimOf(vm, instance) ?? {};
  // Such a volume cannot be expanded, and the VM that has not asked for it could have been node-local.
  const isLikeNodeLocal = isManaged && isUnlimited && requestedStorageOf(vm) === undefined;
  return isLikeNodeLocal || isNodeLocal(vm, vm.status.placement) || capacityMiB >= rootVolumeClaimGiB(vm) * 1024;
}

/** The request of a copy of the root claim, if the sizes in the spec need more than that claim asks for. */
export function largerTargetGiB(vm: PlacedVm, requestMiB: number): number | undefined {
  const hasSize = [vm.spec.root, ...(vm.spec.dataDisks ?? [])].some(({ sizeGiB }) => sizeGiB !== undefined);
  const isGuessed = isImporting(vm) && vm.spec.root.sizeGiB === undefined;
  const neededGiB = rootVolumeClaimGiB(vm, isGuessed ? imageRoomGiB(vm) : undefined);
  return (hasSize || isGuessed) && neededGiB * 1024 > requestMiB ? neededGiB : undefined;
}

export function explainLackOfRoom(vm: PlacedVm, instance: Claims, field: string): Cause {
  const { claimName } = rootDiskOf(vm, vm.status.placement);
  const advice = rootClaimOf(vm, instance)?.isManaged ? 'See its events' : 'Raise its request';
  const problem = `PersistentVolumeClaim ${claimName} needs a capacity of ${rootVolumeClaimGiB(vm)}Gi. ${advice}`;
  return {
    reason: 'WaitingForClaim',
    message: `${field}: ${instance.claims === undefined ? CLAIMS_UNKNOWN : problem}`,
  };
}

/** Undefined while the claim has no room. */
export function allowedSizeGiB(vm: PlacedVm, instance: Claims): number | undefined {
  const { sizeGiB } = vm.spec.root;
  return (vm.status.rootSizeGiB ?? 0) >= (sizeGiB ?? 0) || hasRoomForDisks(vm, instance) ? sizeGiB : undefined;
}

/** The size of a new disk. The rest of a size that was raised before the import waits for the claim, like any growth. */
export function importSizeGiB(vm: PlacedVm, instance: Claims): number | undefined {
  const { sizeGiB } = vm.spec.root;
  const claim = rootClaimOf(vm, instance);
  if (sizeGiB === undefined || claim === undefined) return sizeGiB;
  const roomGiB = Math.floor(diskSizeFor(claim.capacityMiB ?? claim.requestMiB) / 1024);
  return roomGiB === 0 ? undefined : Math.min(sizeGiB, roomGiB);
}

/** The request that the root claim should get now. Another tool may manage a claim that Holdfast did not create. */
export function volumeClaimExpansion(vm: PlacedVm, instance: Claims): { name: string; sizeGiB: number } | undefined {
  const claim = rootClaimOf(vm, instance);
  const { sizeGiB = 0 } = vm.spec.root;
  const mayLackRoom = sizeGiB > (vm.status.rootSizeGiB ?? 0) || listExpectedFiles(vm).length > 0;
  if (!claim?.isManaged || claim.capacityMiB === undefined || !mayLackRoom) return undefined;
  const needed = rootVolumeClaimGiB(vm);
  return !hasRoomForDisks(vm, instance) && claim.requestMiB < needed * 1024
    ? { name: claim.name, sizeGiB: needed }
    : undefined;
}

/** Why the disk does not have the size in the spec. */
export function explainSize(vm: PlacedVm, instance: Instance): Cause | undefined {
  const { sizeGiB } = vm.spec.root;
  const { rootSizeGiB, stepError } = vm.status;
  if (stepError?.step === 'expandVmClaim') return { reason: 'ClaimNotExpanded', message: stepError.message };
  if (sizeGiB === undefined || sizeGiB === rootSizeGiB) return undefined;
  if (rootSizeGiB === undefined) return undefined;
  if (sizeGiB < rootSizeGiB)
    return {
      reason: 'CannotShrink',
      message: `${FIELD} is ${sizeGiB}, but the disk has ${rootSizeGiB} GiB and never shrinks`,
    };
  if (allowedSizeGiB(vm, instance) === undefined) return explainLackOfRoom(vm, instance, FIELD);
  const error = instance.agent?.growthError;
  if (error !== undefined)
    return { reason: 'GrowthFailed', message: error.includes(FIELD) ? error : `${FIELD}: ${error}` };
  const when = vm.status.placement.machine?.diskBus === 'SATA' ? SATA_GROWS : 'as soon as the guest runs';
  return { reason: 'WaitingForGuest', message: `The disk grows to ${FIELD} ${when}` };
}
