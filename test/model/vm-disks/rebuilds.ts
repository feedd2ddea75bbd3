/** What is promised about rebuilds. data-files.ts checks at each boot that no data disk has lost a write. */
import { USER_DATA_KEY } from '../../../core/compute-node/names.ts';
import { isTerminating } from '../../../core/pods/predicates.ts';
import { findCondition } from '../../../core/util/conditions.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { computeNodes, secrets } from '../../../kubernetes/resource-types.ts';
import type { Cluster } from './cluster.ts';
import type { Volume } from './world.ts';

/** It cannot be imported. */
export const BROKEN_IMAGE = 'broken';
/** Its guest writes, but never becomes ready. */
export const UNREADY_IMAGE = 'unready';
export const GOOD_IMAGES = ['first', 'second', 'third'];

export const REBUILD_SITUATIONS = [
  'a guest booted a new root disk',
  'a revert returned to the kept disk',
  'an abort returned to the kept disk',
  'a guest got user data whose Secret is gone',
  'a guest found its data disks on another volume',
  'rebuilds gave it up',
];

export const imageOf = ({ image = '{}' }: Volume): string | undefined => JSON.parse(image).containerDisk;

/** For each write of a ComputeNode. Judges those that give it another root disk. */
export function checkReplacement({ world }: Cluster, before: ComputeNode, after: ComputeNode) {
  const { data, rebuilds } = world.guestOf(after);
  const { recovery, root, conditions } = after.status ?? {};
  if (rebuilds && !rebuilds.isReplaced && findCondition(conditions, 'Ready', 'True')) rebuilds.wasReady = true;
  const isReplaced = recovery?.cause === 'Rebuild' && recovery.previous && !before.status?.recovery?.previous;
  if (!isReplaced) return;
  const image = root?.current.image?.containerDisk;
  const { image: asked, isAbort } = rebuilds?.request ?? {};
  // An abort during an import leads back to a disk that the VM had, even if the spec names its image again.
  const isBack = image !== asked || before.status?.root?.current.isImporting;
  const isAsked = asked !== undefined && (isAbort ? isBack : image === asked);
  if (rebuilds === undefined || !(isAsked || isTerminating(after)))
    return world.violate(`${after.metadata.name} gets a root disk of ${image} unasked`);
  if (!rebuilds.isReplaced && rebuilds.wasReady && rebuilds.image !== rebuilds.aborted)
    rebuilds.lastGood = { data, image: rebuilds.image };
  // A disk that a person aborts is not good, even if a revert had only just returned to it.
  const left = before.status?.root?.current;
  const isAborted = rebuilds.aborted !== undefined && left?.image?.containerDisk === rebuilds.aborted;
  if (isAborted && !left?.isImporting && rebuilds.lastGood?.image === rebuilds.aborted) rebuilds.lastGood = undefined;
  rebuilds.isReplaced = true;
}

/** True if the guest may boot other data than it had. */
export function checkRebuiltBoot({ world, api }: Cluster, vm: ComputeNode, pod: Pod, volume: Volume) {
  const { rebuilds, data } = world.guestOf(vm);
  if (rebuilds === undefined) return false;
  const { isReplaced, aborted } = rebuilds;
  const image = imageOf(volume);
  const userData = atob(api.get(secrets, pod.metadata).data?.[USER_DATA_KEY] ?? '');
  // A VM that has taken a kept disk has the user data of its own spec.
  if (userData !== image && vm.status?.diskOrigin === undefined)
    world.violate(`${vm.metadata.name} boots ${image} with the user data "${userData}"`);
  if (image !== vm.status?.root?.current.image?.containerDisk && !vm.status?.diskOrigin)
    world.violate(`${vm.metadata.name} boots ${image}, unlike its status`);
  if (isReplaced && volume.data !== data) {
    const isNew = volume.data === undefined;
    if (aborted)
      world.seen.push(`an abort ${isNew ? 'imported the earlier image again' : 'returned to the kept disk'}`);
    else world.seen.push(isNew ? 'a guest booted a new root disk' : 'a revert returned to the kept disk');
    if (!api.find(secrets, { ...vm.metadata, name: userData }))
      world.seen.push('a guest got user data whose Secret is gone');
    rebuilds.wasReady = false;
  }
  Object.assign(rebuilds, { image, isReplaced: false });
  return isReplaced === true;
}

/** A rebuild may erase a disk that it has left, unless that is the last good one or has the latest data disks. All go with their VM. */
export function isGivenUp({ world, api }: Cluster, volume: Volume) {
  const { owner, data } = volume;
  // The guest of a disk that a drain has moved is its mover.
  const vm = owner && api.find(computeNodes, owner);
  const guest = volume.guest?.rebuilds ? volume.guest : vm && world.guestOf(vm);
  if (guest?.rebuilds === undefined) return false;
  if (guest.mayErase && guest.deletedAtMs !== undefined) return guest.root !== volume.name;
  if (data === guest.rebuilds.lastGood?.data) return false;
  // Even a disk that was aborted or never ready stays, if it is the only one to go back to.
  const isOtherKept = (other: Volume) =>
    other !== volume && other.name !== guest.root && other.bootCount > 0 && other.owner?.name === owner?.name;
  if (volume.bootCount > 0 && ![...world.volumes].some(isOtherKept)) return false;
  const hasLatestFiles = (other: Volume) =>
    other !== volume && Object.entries(guest.files ?? {}).every(([name, latest]) => other.files?.[name] === latest);
  const isCarried = Object.keys(guest.files ?? {}).length === 0 || [...world.volumes].some(hasLatestFiles);
  return data !== guest.data || (guest.rebuilds.isReplaced && isCarried);
}

/** For the end of a run, when nothing has been in the way for a while. */
export function checkAbortsEnded({ world, api }: Cluster) {
  for (const vm of api.list(computeNodes)) {
    const { mustReturn, aborted, image, isReplaced } = world.guestOf(vm).rebuilds ?? {};
    const isOn = vm.status?.power?.state === 'Running' && !isTerminating(vm);
    if (mustReturn && isOn && (image === aborted || isReplaced))
      world.violate(`${vm.metadata.name} has not returned from ${aborted}: ${JSON.stringify(vm.status?.conditions)}`);
  }
}
