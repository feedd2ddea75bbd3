/** Decides when a VM that has no disk yet gives up its placement, and with it an empty claim, to get storage that suits it. */

import { requestedStorageOf } from '../defaults.ts';
import { activeMigration } from '../migration/record.ts';
import { DISK_CONTAINER } from '../names.ts';
import type { Instance, PlacedVm } from '../observation.ts';
import { IMAGE_TOO_LARGE_EXIT_CODE } from '../protocol.ts';
import { isImporting } from '../rebuild/source.ts';
import { needsOtherDisk } from '../rebuild/state.ts';
import { hasNoDiskYet, rootDiskOf } from './disk.ts';
import { imageRoomGiB } from './volume-claim-size.ts';

/** Storage that is still too small after that is not limited by its claim. */
const MAX_DOUBLED_GIB = 1024;

function hasNewStorage(vm: PlacedVm): boolean {
  const { diskId, claimName } = vm.status.placement;
  return hasNoDiskYet(vm) && (diskId ?? claimName) === undefined && activeMigration(vm) === undefined;
}

/** The largest image that the agent may import. Undefined unless Holdfast has chosen the claim's size without knowing the image. */
export function imageLimitGiB(vm: PlacedVm): number | undefined {
  const isGuessed = vm.spec.root.sizeGiB === undefined && rootDiskOf(vm, vm.status.placement).claimName !== undefined;
  return isGuessed && (hasNewStorage(vm) || isImporting(vm)) ? imageRoomGiB(vm) : undefined;
}

/** The room that the next claim needs, if the pod has refused the image. Such a pod has no disk, and never boots. */
export function findNeededRoomGiB(vm: PlacedVm, { agent, pod }: Instance): number | undefined {
  const limit = imageLimitGiB(vm);
  // Once another attempt is requested, the limit is that of the next claim.
  const canStartOver = isImporting(vm) && vm.status.recovery?.phase === 'Placed' && !needsOtherDisk(vm);
  if (limit === undefined || !(hasNewStorage(vm) || canStartOver)) return undefined;
  if ((agent?.neededGiB ?? 0) > limit) return agent?.neededGiB;
  const copy = pod?.status?.initContainerStatuses?.find(({ name }) => name === DISK_CONTAINER);
  const exit = copy?.state?.waiting ? copy.lastState?.terminated : copy?.state?.terminated;
  return exit?.exitCode === IMAGE_TOO_LARGE_EXIT_CODE && limit < MAX_DOUBLED_GIB ? 2 * limit : undefined;
}

/** True if an edit of the spec asks for other storage than the placement was made for. */
export function wantsOtherStorage(vm: PlacedVm, { claims }: Instance): boolean {
  const { rootStorage, placement } = vm.status;
  if (rootStorage === undefined || !hasNewStorage(vm)) return false;
  const claim = claims?.find(({ name }) => name === rootDiskOf(vm, placement).claimName);
  const { storageClassName = claim?.storageClass } = vm.spec.root;
  return (
    (requestedStorageOf(vm) ?? rootStorage) !== rootStorage ||
    (claim !== undefined && claim.storageClass !== storageClassName)
  );
}
