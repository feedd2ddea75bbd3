/**
 * Finds the other users of a VM's disks. Placement gives a disk to one VM, but a status that is restored from a backup has
 * not passed through it, and can name a disk that another VM has taken since.
 *
 * The rule:
 *
 *   the disk                                        may the VM open it?   may it delete it?
 *   is mounted by another VM's pod                  no                    no
 *   is in another VM's status, and last used here   yes                   no
 *   is in another VM's status otherwise             no                    no
 *   is only recorded as last used by another VM     yes                   no
 *   has no other user                               yes                   yes
 *
 * For example, `db` is deleted and keeps its disk, `web` takes that disk, and then `db` is restored with its old status.
 * `db` gets no pod, even while `web` is between two pods, and deleting `db` leaves the disk alone.
 */
import { isPodOfOtherVm, type PlacedVm } from '../observation.ts';
import type { ClusterStorage } from '../placement/types.ts';
import { type DiskRef, describeHolder, type FindHolder, listDisksOf, ownerOf, rootDiskOf } from './disk.ts';

interface Context {
  vm: PlacedVm;
  storage: ClusterStorage;
  /** Of the other ComputeNodes. */
  findHolder: FindHolder;
}

/** Names the pod or the ComputeNode that keeps this VM from getting a pod. */
export function findOtherUser(context: Context): string | undefined {
  const { vm, findHolder } = context;
  for (const disk of listDisksOf(vm)) {
    const pod = findOtherVmPod(context, disk);
    if (pod !== undefined) return `Pod ${pod} of another VM`;
    const holder = findHolder(vm.status.placement.clusterUid, disk);
    if (holder !== undefined && !wasLastUsedHere(context, disk)) return describeHolder(holder, vm);
  }
  return undefined;
}

/** True if the VM must not delete its root disk. */
export function isRootDiskTaken(context: Context): boolean {
  const { vm, findHolder } = context;
  const disk = rootDiskOf(vm, vm.status.placement);
  if (findOtherVmPod(context, disk) !== undefined) return true;
  if (findHolder(vm.status.placement.clusterUid, disk) !== undefined) return true;
  const lastOwner = lastOwnerOf(context, disk);
  return lastOwner !== undefined && lastOwner !== ownerOf(vm);
}

function findOtherVmPod({ vm, storage }: Context, disk: DiskRef): string | undefined {
  return storage.podsUsing(vm.metadata.namespace ?? '', disk).find((pod) => isPodOfOtherVm(pod, vm))?.metadata.name;
}

/** In the form of `ownerOf`. */
function lastOwnerOf({ vm, storage }: Context, disk: DiskRef): string | undefined {
  if (disk.diskId === undefined) {
    const owner = storage.findVolumeClaim(disk.namespace, disk.claimName)?.owner;
    // The claim's annotation may be from before a restore into another namespace.
    return owner && `${disk.namespace}/${owner.name}`;
  }
  const owner = storage.findLocalDisks(disk.diskId).find(({ node }) => node === vm.status.placement.node)?.owner;
  return owner && `${owner.namespace}/${owner.name}`;
}

function wasLastUsedHere(context: Context, disk: DiskRef): boolean {
  const { vm, storage } = context;
  if (disk.diskId !== undefined) return lastOwnerOf(context, disk) === ownerOf(vm);
  return storage.findVolumeClaim(disk.namespace, disk.claimName)?.usedBy === vm.status.placement.instanceId;
}
