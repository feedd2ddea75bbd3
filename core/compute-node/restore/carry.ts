/**
 * A VM that gets a new root disk on its node takes along the files beside the old one. They are copied, so the earlier
 * disks stay whole. Until that is done, the VM holds those disks, and its pod gets no power request.
 */

import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { EarlierDisks } from '../../../crds/compute/recovery.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { Cause } from '../../cause.ts';
import { containerStatusOf } from '../../pods/containers.ts';
import { listBesideRoot, listDataFiles } from '../disks/data-disk-kinds.ts';
import { rootDiskOf, type VolumeClaim } from '../disks/disk.ts';
import { hasRoomForDisks } from '../disks/growth.ts';
import { rootVolumeClaimGiB } from '../disks/volume-claim-size.ts';
import { TASK_CONTAINERS } from '../names.ts';
import { type Instance, isPlaced, type PlacedVm, type Vm } from '../observation.ts';
import { hasPreparedVolumes } from './advance.ts';
import { onEarlierDisks } from './earlier-disks.ts';

/** For a mount, an expansion, or a fault that passes. */
const GRACE_MINUTES = 5;

export interface CarryFailure {
  problem: string;
  isLasting: boolean;
}

/** `vm` is still on the `earlier` disks. All its files are carried over, apart from the data disks named in `replaced`. */
export function withCarry(vm: ComputeNode, earlier: EarlierDisks, replaced: readonly string[] = []): EarlierDisks {
  const filesToCarry = listDataFiles(vm).filter((name) => !replaced.includes(name));
  return filesToCarry.length === 0 ? earlier : { ...earlier, filesToCarry };
}

/** The names of the data disks that are yet to be copied. */
export const pendingCarry = ({ status }: ComputeNode): string[] | undefined => status?.recovery?.earlier?.filesToCarry;

/** Takes the VM's pod. */
export const carryPodName = ({ metadata }: Pod): string => `carry-${metadata.name}`;

export function findCarryFailure(
  vm: PlacedVm,
  { claims }: Pick<Instance, 'claims'>,
  pod: Pod,
  nowMs: number,
): CarryFailure | undefined {
  const { state, lastState } = containerStatusOf(pod, TASK_CONTAINERS.carry) ?? {};
  const isLasting = nowMs - Date.parse(pod.metadata.creationTimestamp ?? '') > GRACE_MINUTES * 60_000;
  const claim = claims?.find(({ name }) => name === rootDiskOf(vm, vm.status.placement).claimName);
  const isExpanding = claim?.capacityMiB !== undefined && claim.capacityMiB < claim.requestMiB;
  if (state?.running !== undefined || (isExpanding && !isLasting)) return undefined;
  const end = state?.terminated ?? lastState?.terminated;
  // Only events say why the kubelet cannot mount a volume.
  const unstarted = isLasting && pod.status?.phase === 'Pending' ? 'It does not start. See its events' : undefined;
  const cause = end?.exitCode
    ? end.message?.trim() || end.reason
    : (state?.waiting?.message ?? pod.status?.message ?? unstarted);
  return cause === undefined
    ? undefined
    : { problem: `Pod ${pod.metadata.name} cannot copy the data disks: ${cause}`, isLasting };
}

/** A disk that the spec no longer has must not keep the guest off. With `rest`, the carry goes on with only those. */
export function resolveCarryFailure(vm: PlacedVm, { problem, isLasting }: CarryFailure): Cause & { rest?: string[] } {
  const names = pendingCarry(vm) ?? [];
  const rest = names.filter((name) => listBesideRoot(vm.spec).includes(name));
  const dropped = names.filter((name) => !rest.includes(name)).join(', ');
  if (isLasting && dropped !== '') {
    const message = `These data disks are not in spec.dataDisks, so their latest data stays behind: ${dropped}. ${problem}`;
    return { reason: 'DiskLeftBehind', message, rest };
  }
  const advice = `A disk that is not in spec.dataDisks is left behind if the copy still fails after ${GRACE_MINUTES} minutes`;
  return {
    reason: 'CopyFailed',
    message: `${problem}. ${advice}. To go on without one of ${names.join(', ')}, remove its entry`,
  };
}

/**
 * The size to which the root `claim` of the `earlier` disks must grow before an undo can copy data disks into it.
 * A leftover file does not count, because it can stay behind.
 */
export function findUndoShortageGiB(vm: PlacedVm, earlier: EarlierDisks, claim: VolumeClaim): number | undefined {
  const { rootSizeGiB, dataDiskFiles: before = [] } = earlier;
  const grown = (vm.status.dataDiskFiles ?? []).filter(
    ({ name, sizeGiB }) =>
      listBesideRoot(vm.spec).includes(name) &&
      !listBesideRoot(earlier.placement.machine).includes(name) &&
      sizeGiB > (before.find((file) => file.name === name)?.sizeGiB ?? 0),
  );
  // A size that only the spec has can wait for room.
  const spec = { ...vm.spec, root: { ...vm.spec.root, sizeGiB: rootSizeGiB }, dataDisks: undefined };
  const status = { ...vm.status, rootSizeGiB, dataDiskFiles: [...before, ...grown] };
  const undone = onEarlierDisks({ ...vm, spec, status }, earlier);
  return grown.length === 0 || hasRoomForDisks(undone, { claims: [claim] }) ? undefined : rootVolumeClaimGiB(undone);
}

export function summarizeCarry(
  vm: Vm,
  instance: Instance,
): { phase: 'Provisioning' | 'Failed'; reason: string; message: string } | undefined {
  const [names, { node, pod }] = [pendingCarry(vm), instance];
  if (names === undefined || node !== 'Ready' || !pod || !isPlaced(vm) || !hasPreparedVolumes(vm, instance))
    return undefined;
  if (vm.status.stepError !== undefined) return { phase: 'Failed', ...vm.status.stepError };
  const message = `Pod ${carryPodName(pod)} copies the data disks that keep their data: ${names.join(', ')}`;
  return { phase: 'Provisioning', reason: 'CopyingDataDisks', message };
}
