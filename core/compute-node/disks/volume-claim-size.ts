/** A claim is larger than its disk, so that a full disk still fits beside the qcow2 and file system metadata. */
import type { AttachedDisk } from '../../../crds/compute/allocation.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import { dataFileGiB, listExpectedFiles } from './data-disk-kinds.ts';
import type { VolumeClaim } from './disk.ts';

const OVERHEAD_PERCENT = 8;
/** The most that `status` can store. */
const MAX_MIB = 2 ** 31 - 1;

/** Most cloud images fit, and the claim has 10Gi. */
const DEFAULT_ROOM_GIB = 9;

/** A CD is stored beside the root disk, and the largest installers have 7 GiB. */
const CD_ROOM_GIB = 8;

/** Without `sizeGiB`, the disk has the size of its image, which only the agent learns. */
export const imageRoomGiB = ({ spec, status }: ComputeNode): number =>
  spec.root.sizeGiB ?? Math.max(DEFAULT_ROOM_GIB, status?.imageSizeGiB ?? 0, status?.rootSizeGiB ?? 0);

/** The room for the root disk in a new claim. Only a manifest that asks for a claim has counted its CD. */
export const rootRoomGiB = (vm: ComputeNode): number =>
  imageRoomGiB(vm) + (vm.spec.cdrom !== undefined && vm.spec.root.storage === undefined ? CD_ROOM_GIB : 0);

export const volumeClaimGiBFor = (diskGiB: number): number => Math.ceil((diskGiB * (100 + OVERHEAD_PERCENT)) / 100);

const rootDiskGiB = (vm: ComputeNode): number =>
  Math.max(vm.spec.root.sizeGiB ?? 0, vm.status?.rootSizeGiB ?? 0) || imageRoomGiB(vm);

/** What the claim of a root disk needs for that disk and all the files beside it. */
export function rootVolumeClaimGiB(vm: ComputeNode, rootGiB: number = rootDiskGiB(vm)): number {
  const filesGiB = listExpectedFiles(vm).reduce((sum, name) => sum + dataFileGiB(vm, name), 0);
  return volumeClaimGiBFor(rootGiB + filesGiB);
}

export const volumeClaimMiBFor = (diskMiB: number): number => Math.ceil((diskMiB * (100 + OVERHEAD_PERCENT)) / 100);

export const diskSizeFor = (claimMiB: number): number =>
  Math.min(MAX_MIB, Math.max(1, Math.floor((claimMiB * 100) / (100 + OVERHEAD_PERCENT))));

/** A volume can be far larger than the request, as when many claims share one NFS export. */
export const roomMiB = ({ requestMiB, capacityMiB = requestMiB }: VolumeClaim): number =>
  diskSizeFor(Math.min(requestMiB, capacityMiB));

/** A disk that stays attached keeps its `sizeMiB`, against which an expansion is recognized. */
export function attachedSizeMiB(claim: VolumeClaim, attached: readonly AttachedDisk[] = []): number {
  const earlier = attached.find(({ claimName }) => claimName === claim.name)?.sizeMiB;
  return Math.min(earlier ?? Number.POSITIVE_INFINITY, roomMiB(claim));
}
