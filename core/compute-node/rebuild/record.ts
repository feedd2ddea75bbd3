/** Keeps `status.root` current, and decides which one root disk a VM keeps besides its own. */
import { MAX_SPENT_DISKS } from '../../../crds/api.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import type { Build, PreviousDisk, RootStatus } from '../../../crds/compute/rebuild.ts';
import type { EarlierDisks } from '../../../crds/compute/recovery.ts';
import { fieldsOf, parseObject } from '../../util/plain-json.ts';
import { listBesideRoot } from '../disks/data-disk-kinds.ts';
import { diskName, rootDiskOf } from '../disks/disk.ts';
import { pendingCarry } from '../restore/carry.ts';
import { recordInitialAddresses } from '../static-addresses.ts';
import { allowsRebuild, buildOf, currentBuild, idOf, imageIdOf, isFilling } from './source.ts';

/** Returns the new `status.root`. */
export function recordRoot(vm: ComputeNode): RootStatus | undefined {
  const { root, placement, diskOrigin, bootCount, recovery } = vm.status ?? {};
  if (placement === undefined) return undefined;
  const [wanted, addresses] = [buildOf(vm.spec), recordInitialAddresses(vm)];
  if (root === undefined) {
    const imageId = allowsRebuild(vm) && vm.spec.image?.backup === undefined ? diskOrigin?.image : undefined;
    const isOther = imageId !== undefined && imageId !== imageIdOf(wanted);
    const current = { ...wanted, ...(isOther && { image: undefined, imageId }), addresses };
    return { current, firstId: idOf(current) };
  }
  // A disk from a backup counts as one of the first image that a manifest names, so that applying that replaces nothing.
  const isNamed = imageIdOf(root.current) === undefined || (!allowsRebuild(vm) && root.previous === undefined);
  const followsSpec = isNamed || imageIdOf(root.current) === imageIdOf(wanted);
  const current: Build = {
    ...root.current,
    ...(followsSpec && { image: wanted.image, imageId: undefined }),
    addresses,
    isImporting: bootCount === recovery?.earlierBoots ? root.current.isImporting : undefined,
  };
  return {
    ...root,
    current,
    firstId: root.firstId === idOf(root.current) ? idOf(current) : root.firstId,
    abortedId: allowsRebuild(vm) && root.abortedId === idOf(wanted) ? root.abortedId : undefined,
  };
}

export const markReady = (root: RootStatus | undefined): RootStatus | undefined =>
  root && { ...root, current: { ...root.current, wasReady: true } };

export const nameOf = (vm: ComputeNode, { instanceId, diskId, claimName }: PreviousDisk): string =>
  diskName(rootDiskOf(vm, { ...vm.status!.placement!, instanceId, diskId, claimName }));

/** The disks that rebuilds have kept or given up. Nobody needs to act on them. */
export function listRebuildDisks(vm: ComputeNode): string[] {
  const { previous, spentDisks = [] } = settleRoot(vm) ?? {};
  return previous === undefined ? spentDisks : [nameOf(vm, previous), ...spentDisks];
}

/** True if the VM has put nothing on its root disk that the one it has left lacks. Once data disks are on it, a guest may have written unseen. */
export function isUnusedAttempt(vm: ComputeNode): boolean {
  const earlier = vm.status?.recovery?.earlier;
  if (!isFilling(vm) || earlier === undefined) return false;
  const hasFiles = earlier.dataDiskFiles !== undefined || listBesideRoot(earlier.placement.machine).length > 0;
  return pendingCarry(vm) !== undefined || !hasFiles;
}

export const isGood = ({ wasReady, isAborted }: Build): boolean => wasReady === true && !isAborted;

export function toPreviousDisk(disks: EarlierDisks): PreviousDisk {
  const { build = {}, placement, replacedAt, boots, rootSizeGiB, dataDiskFiles } = disks;
  const { node, instanceId, adoptedBy, diskId, claimName } = placement;
  return { build, node, instanceId, adoptedBy, diskId, claimName, replacedAt, boots, rootSizeGiB, dataDiskFiles };
}

/** `status.root` once the VM has released the disk that a rebuild replaced. A bad disk never displaces a good one. */
export function settleRoot(vm: ComputeNode): RootStatus | undefined {
  const { root, recovery } = vm.status ?? {};
  if (root === undefined || !recovery?.earlier?.isOfRebuild) return root;
  const [left, older] = [toPreviousDisk(recovery.earlier), root.previous];
  const { build } = left;
  const isKept = !build.isImporting && (isGood(build) || older === undefined || older.build.isAborted);
  // The VM has imported the image of `older` again, so it cannot use that disk. Neither of the two is given up.
  if (!isKept && !build.isImporting && idOf(older!.build) === idOf(root.current)) return { ...root, previous: left };
  const [previous, spent] = isKept ? [left, older] : [older, left];
  if (spent === undefined) return { ...root, previous };
  return { ...root, previous, spentDisks: [nameOf(vm, spent), ...(root.spentDisks ?? [])].slice(0, MAX_SPENT_DISKS) };
}

/** `status.root` for a root disk from `backup`, which may be from before a rebuild. */
export function restoreRoot(vm: ComputeNode, backup: ComputeNodeBackup | undefined): RootStatus | undefined {
  // A disk that has the only current copy of the data disks is not given up.
  const root = pendingCarry(vm) ? vm.status?.root : settleRoot(vm);
  const recorded = backup?.status?.snapshot?.vm;
  if (root?.previous === undefined && !currentBuild(vm).isImporting)
    return root && recorded ? { ...root, current: { ...root.current, addresses: recorded.addresses } } : root;
  const saved = buildOf(fieldsOf(parseObject(recorded?.manifest)?.spec));
  // A backup in a claim has no manifest.
  const isOlder = Date.parse(backup?.metadata.creationTimestamp ?? '') < Date.parse(root?.previous?.replacedAt ?? '');
  const build = isOlder ? root!.previous!.build : currentBuild(vm);
  const [{ image, imageId, userDataSecretRef }, { addresses }] = [saved.image ? saved : build, recorded ?? build];
  return root && { ...root, current: { image, imageId, addresses, userDataSecretRef } };
}
