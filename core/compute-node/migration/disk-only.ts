/**
 * A stopped VM whose disk has left a node without its memory and CPUs. Its pod is too small for the guest, so a start is
 * held back until the VM has its size again: in a new pod on the same node, as after a resize, if need be
 * after another move of the disk.
 */
import type { Allocation, Machine, Placement } from '../../../crds/compute/allocation.ts';
import type { Power } from '../../../crds/compute/compute-node-status.ts';
import type { Migration } from '../../../crds/compute/migration.ts';
import type { Cause } from '../../cause.ts';
import { isTerminating } from '../../pods/predicates.ts';
import type { Instance, PlacedVm, Vm } from '../observation.ts';
import { podMemoryMiB } from '../overhead.ts';
import { activeMigration, beginMigration, hasMigrationBegun, msInPhase } from './record.ts';

type Size = Pick<Machine, 'vcpus' | 'memoryMiB'>;

/** Enough for a pod that only copies a disk. */
export const DISK_ONLY_SIZE: Size = { vcpus: 1, memoryMiB: 64 };
const RETRY_DELAY_MS = 60_000;

/** The size of the guest that an allocation's pod has room for. */
export const guestSizeOf = ({ isDiskOnly, machine }: Allocation): Size | undefined =>
  isDiskOnly ? DISK_ONLY_SIZE : machine;

/** A drain needs a pod beside the disk of a stopped VM. If the whole one is refused, a small one may borrow quota. */
export const needsSmallerPod = (vm: PlacedVm): boolean =>
  vm.status.stepError?.step === 'createVmPod' &&
  vm.status.power.state === 'Stopped' &&
  !vm.status.placement.isDiskOnly &&
  activeMigration(vm)?.cause === 'Cordon';

export function toDiskOnly({ numaNode: _numaNode, pinnedCPUs: _pinnedCPUs, ...placement }: Placement): Placement {
  const cpuMillis = Math.ceil(placement.cpuMillis / (placement.machine?.vcpus ?? 1));
  return { ...placement, isDiskOnly: true, cpuMillis, memoryMiB: podMemoryMiB(DISK_ONLY_SIZE) };
}

/** `status.power` as the VM's pod may know it. The sequence of a start is kept for the pod that can carry it out. */
export function deliverablePower({ status: { power, placement } }: Vm): Power {
  if (!placement?.isDiskOnly || power.state === 'Stopped') return power;
  return { ...power, state: 'Stopped', sequence: power.observedSequence ?? 0, restart: undefined };
}

export const isStartHeld = (vm: Vm): boolean => deliverablePower(vm).sequence < vm.status.power.sequence;

/** On a cordoned node, the move for the cordon comes first. */
export const needsRoomElsewhere = (vm: PlacedVm, { change, isCordoned }: Instance): boolean =>
  isStartHeld(vm) && !isTerminating(vm) && !isCordoned && change !== undefined && 'reason' in change;

/** A new migration, if a start needs one. */
export function followStart(vm: PlacedVm, instance: Instance, nowMs: number): Migration | undefined {
  const { migration: last, placement } = vm.status;
  if (activeMigration(vm) !== undefined || !needsRoomElsewhere(vm, instance)) return undefined;
  const hasFailed = last?.cause === 'Start' && last.power?.sequence === deliverablePower(vm).sequence;
  if (hasFailed && msInPhase(last, nowMs) < RETRY_DELAY_MS) return undefined;
  return beginMigration(last, { cause: 'Start', strategy: 'Restart', sourceNode: placement.node }, nowMs);
}

export function explainHeldStart(vm: PlacedVm, instance: Instance): Cause | undefined {
  if (!isStartHeld(vm) || hasMigrationBegun(vm) || vm.status.nextPlacement !== undefined) return undefined;
  const { migration, placement, refusedChange } = vm.status;
  const here = instance.change !== undefined && 'reason' in instance.change ? instance.change : refusedChange;
  const elsewhere = migration?.phase === 'Completed' ? undefined : migration?.message;
  const subject = `Only the VM's disk is on node ${placement.node}. The VM starts once a node has room for it`;
  return { reason: 'WaitingForRoom', message: [subject, here?.message, elsewhere].filter(Boolean).join('. ') };
}
