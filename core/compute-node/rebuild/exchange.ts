/**
 * The one status write that gives a VM another root disk: the kept one if that fits, and otherwise a new one. The data disks
 * beside it are carried over either way. They go on, so the VM's backups stay its own, and `status.restore` stays too.
 */
import type { Placement } from '../../../crds/compute/allocation.ts';
import type { EarlierDisks } from '../../../crds/compute/recovery.ts';
import { hasNoDiskYet } from '../disks/disk.ts';
import { toTargetPlacement } from '../migration/peer.ts';
import type { PlacedVm } from '../observation.ts';
import { withCarry } from '../restore/carry.ts';
import { recordDisks } from '../restore/in-place.ts';
import type { Identity } from '../restore/new-placement.ts';
import { listPlacedDisks } from '../restore/record.ts';
import { isGood, isUnusedAttempt, settleRoot, toPreviousDisk } from './record.ts';
import { powerForNewPod } from './request.ts';
import { currentBuild, idOf, isImporting } from './source.ts';
import { wantedBuild } from './state.ts';

type Status = PlacedVm['status'];

function onDisk({ status }: PlacedVm, disk: EarlierDisks, placedAt: string): Status {
  const { instanceId, adoptedBy, diskId, claimName } = disk.placement;
  return {
    ...status,
    placement: { ...status.placement, instanceId, adoptedBy, diskId, claimName, placedAt },
    rootSizeGiB: disk.rootSizeGiB,
    dataDiskFiles: disk.dataDiskFiles,
    root: { ...status.root!, current: { ...disk.build, isAborted: undefined } },
    recovery: { ...status.recovery!, earlier: undefined, earlierBoots: status.bootCount - disk.boots },
  };
}

/** The VM on the disk that has its data, and with no other disk held. */
export function withoutAttempt(vm: PlacedVm, at: string): PlacedVm {
  const { status } = vm;
  const { earlier } = status.recovery ?? {};
  if (isUnusedAttempt(vm)) {
    const back = onDisk(vm, earlier!, at);
    // The disk to which the VM was returning is the kept one again.
    const kept = toPreviousDisk(recordDisks(vm, [], earlier!.placement.placedAt));
    return { ...vm, status: isImporting(vm) ? back : { ...back, root: { ...back.root!, previous: kept } } };
  }
  // An agent that has no root disk yet may not report the files that were carried.
  const known = isImporting(vm) ? [...(earlier?.dataDiskFiles ?? []), ...(status.dataDiskFiles ?? [])] : undefined;
  const dataDiskFiles = known ? [...new Map(known.map((file) => [file.name, file])).values()] : status.dataDiskFiles;
  const recovery = status.recovery && { ...status.recovery, earlier: undefined };
  return { ...vm, status: { ...status, root: settleRoot(vm), dataDiskFiles, recovery } };
}

/** The kept disk, if it has what the VM wants. Only the cluster can tell whether it is still there. */
export function findKeptDisk(vm: PlacedVm): EarlierDisks | undefined {
  const { root, placement } = withoutAttempt(vm, vm.status.placement.placedAt).status;
  if (root?.previous === undefined) return undefined;
  const { node, instanceId, adoptedBy, diskId, claimName, ...disk } = root.previous;
  // An aborted disk is used again only in place of an import that has not booted.
  if ((disk.build.isAborted && !root.current.isImporting) || idOf(disk.build) !== idOf(wantedBuild(vm)))
    return undefined;
  const machine = placement.machine && { ...placement.machine, dataDisks: undefined };
  const isReleased = instanceId === vm.status.root?.previous?.instanceId;
  return { ...disk, isReleased, placement: { ...placement, machine, node, instanceId, adoptedBy, diskId, claimName } };
}

/** True if giving up the current attempt is all that it takes. A VM that is being deleted wants no more. */
export const onlyGivesUp = (vm: PlacedVm): boolean =>
  isUnusedAttempt(vm) &&
  (vm.metadata.deletionTimestamp !== undefined ||
    idOf(wantedBuild(vm)) === idOf(vm.status.recovery?.earlier?.build ?? {}));

/** Without `kept`, the VM gets a new disk. */
export function toRebuiltStatus(vm: PlacedVm, kept: EarlierDisks | undefined, identity: Identity): Status {
  const base = withoutAttempt(vm, identity.placedAt);
  const status = onlyGivesUp(vm) ? base.status : leaveDisk(vm, base, kept, identity);
  const power = powerForNewPod(vm);
  return {
    ...status,
    power,
    nextPlacement: undefined,
    refusedChange: undefined,
    activeCopy: undefined,
    recovery: {
      ...status.recovery!,
      phase: 'Placed',
      powerSequence: power.sequence,
      previous: vm.status.placement,
      previousSource: idOf(currentBuild(vm)),
      isPreviousUnused: (isUnusedAttempt(vm) && isImporting(vm)) || hasNoDiskYet(vm) || undefined,
    },
  };
}

function leaveDisk(vm: PlacedVm, base: PlacedVm, kept: EarlierDisks | undefined, identity: Identity): Status {
  const { placement, root, bootCount, recovery, sshKeys } = base.status;
  const files = listPlacedDisks(base).filter(({ isBesideRoot }) => isBesideRoot);
  const { isUntested, ...current } = root!.current;
  const isAborted = root!.abortedId === idOf(current) || undefined;
  const build = { ...current, ...(isUntested && { wasReady: undefined }), isAborted };
  const left = { ...recordDisks(base, files, identity.placedAt), build, isOfRebuild: true };
  const earlier = hasNoDiskYet(base) ? undefined : withCarry(base, left);
  if (kept !== undefined) {
    // Until the guest is ready there again, a good disk that it leaves is the last good one.
    const wasReady = isGood(build) ? undefined : kept.build?.wasReady;
    const status = onDisk(base, { ...kept, build: { ...kept.build, wasReady } }, identity.placedAt);
    return { ...status, root: { ...status.root!, previous: undefined }, recovery: { ...status.recovery!, earlier } };
  }
  const { image, userDataSecretRef } = wantedBuild(vm);
  const fresh: Placement = { ...toTargetPlacement(base, placement, identity), adoptedBy: undefined, state: 'Bound' };
  return {
    ...base.status,
    placement: fresh,
    root: { ...root!, current: { image, userDataSecretRef, isImporting: earlier && true } },
    // cloud-init gives the keys to a new disk.
    sshKeys: sshKeys && { ...sshKeys, applied: sshKeys.current, recovery: recovery!.sequence },
    recovery: { ...recovery!, earlier, earlierBoots: bootCount },
  };
}
