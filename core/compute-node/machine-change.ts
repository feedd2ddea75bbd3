/**
 * Changes of the spec that need a new pod: the size, CPU model, network, data disks, CD drive and probe. A change is
 * reserved as `status.nextPlacement`, and becomes `status.placement` once its pod is scheduled. Until then it can be
 * taken back.
 */

import type { Allocation, Machine, Placement } from '../../crds/compute/allocation.ts';
import type { ComputeNode, ComputeNodeSpec } from '../../crds/compute/compute-node.ts';
import type { Build } from '../../crds/compute/rebuild.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { conditionOf } from '../pods/predicates.ts';
import { canonicalJson } from '../util/canonical-json.ts';
import { shortHash } from '../util/hash.ts';
import { toMachineCards } from './cards.ts';
import { toMachineCdrom, withFileOfSpec } from './cdrom.ts';
import { networkModeOf } from './defaults.ts';
import { explainUnschedulable } from './disks/claim-problems.ts';
import { withSharing } from './disks/sharing.ts';
import { emulatedDevicesOf } from './emulated-devices.ts';
import { isStartHeld, needsSmallerPod, toDiskOnly } from './migration/disk-only.ts';
import { ALLOCATION_ANNOTATION } from './names.ts';
import type { Instance, PlacedVm, StoredVm } from './observation.ts';
import { hasFirstAllocation, withMachine } from './old-formats.ts';
import { targetNodeOf } from './pod/node-affinity.ts';
import { changedIdOf, currentBuild, namedBuild } from './rebuild/source.ts';
import { withVolumeClaimsOfSpec } from './restore/overrides.ts';

/** A quota can take a moment to notice that the old pod is gone. */
const REFUSAL_GRACE_MS = 20_000;

type MachineSpec = Omit<Machine, 'dataDisks'> & Pick<ComputeNodeSpec, 'dataDisks'>;

const describeMachine = ({
  vcpus,
  memoryMiB,
  cpuModel,
  networkMode,
  networkModel,
  allowedMACs,
  extraCards,
  diskBus,
  guestOS,
  dataDisks = [],
  readinessProbe,
  cdrom,
}: MachineSpec): object => ({
  'spec.resources': { vcpus, memoryMiB },
  'spec.cpuModel': cpuModel ?? null,
  'spec.network.mode': networkMode,
  // The hash is stored, so a field that a VM does not use stays undefined.
  'spec.network.model': networkModel,
  'spec.network.allowedMACs': allowedMACs,
  'spec.network.extra': extraCards,
  'spec.diskBus': diskBus,
  'spec.guestOS': guestOS,
  'spec.dataDisks': dataDisks.map(({ name, claimName }) => ({ name, claimName })),
  'spec.readinessProbe': readinessProbe ?? null,
  'spec.cdrom': toMachineCdrom(cdrom),
});

/** A machine with what it follows of the spec without a new pod. */
const asApplied = (vm: ComputeNode, machine: Machine): MachineSpec => ({
  ...withVolumeClaimsOfSpec(vm, machine),
  cdrom: withFileOfSpec(vm, machine.cdrom),
});

/** The fields of the spec that differ from an allocation. */
export function listChangedFields(vm: ComputeNode, { machine }: Allocation): string[] {
  if (machine === undefined) return [];
  const { spec } = vm;
  const networkMode = networkModeOf(vm);
  const wanted = Object.entries(
    describeMachine({ ...spec, ...spec.resources, ...emulatedDevicesOf(spec), ...toMachineCards(vm), networkMode }),
  );
  const accepted = Object.values(describeMachine({ networkMode, ...asApplied(vm, machine) }));
  return wanted.flatMap(([field, value], index) =>
    canonicalJson(value) === canonicalJson(accepted[index]) ? [] : field,
  );
}

/** Identifies the machine of the spec, and the one that the VM has. */
export function hashMachines(vm: ComputeNode): { template: string; stable: string } {
  const { spec, status } = vm;
  const hash = (machine: MachineSpec, build: Build): string => {
    const described = describeMachine({ networkMode: networkModeOf(vm), ...machine });
    return shortHash(canonicalJson({ ...described, source: changedIdOf(vm, build) }));
  };
  const wanted = { ...spec, ...spec.resources, ...emulatedDevicesOf(spec), ...toMachineCards(vm) };
  const placed = status?.placement?.machine;
  return {
    template: hash(wanted, namedBuild(vm)),
    stable: hash(placed ? asApplied(vm, placed) : wanted, currentBuild(vm)),
  };
}

export const matchesSpec = (vm: ComputeNode, allocation: Allocation): boolean =>
  listChangedFields(vm, allocation).length === 0;

/** A VM that has only its disk takes no room until it is started, or its spec changes. */
const wantsChange = (vm: PlacedVm, placement: Placement): boolean => !matchesSpec(vm, placement) || isStartHeld(vm);

/** It leaves out `isShared`, which can be recorded after the pod was created. */
export function allocationAnnotation(allocation: Allocation): string {
  const { cpuMillis, memoryMiB, numaNode, pinnedCPUs, isDiskOnly, machine } = allocation;
  const dataDisks = machine?.dataDisks?.map((disk) => ({ ...disk, isShared: undefined }));
  return canonicalJson({
    cpuMillis,
    memoryMiB,
    numaNode,
    pinnedCPUs,
    isDiskOnly,
    machine: machine && { ...machine, dataDisks },
  });
}

const annotationOf = ({ metadata }: Pod): string | undefined => metadata.annotations?.[ALLOCATION_ANNOTATION];

/** The placement that a new pod gets. */
export function upcomingPlacement({ status: { placement, nextPlacement } }: PlacedVm): Placement {
  if (nextPlacement === undefined) return placement;
  const { numaNode: _numaNode, isDiskOnly: _isDiskOnly, ...kept } = placement;
  return { ...kept, ...nextPlacement };
}

export const isPodOfPlacement = ({ status: { placement } }: StoredVm, pod: Pod): boolean =>
  hasFirstAllocation(pod) || annotationOf(pod) === allocationAnnotation(placement);

export function isPodOutdated(vm: PlacedVm, pod: Pod): boolean {
  const { placement, nextPlacement } = vm.status;
  if ((targetNodeOf(pod) ?? placement.node) !== placement.node) return true;
  return nextPlacement === undefined
    ? !isPodOfPlacement(vm, pod)
    : annotationOf(pod) !== allocationAnnotation(nextPlacement);
}

/** The guest has a static address, and a new pod may get another. */
export const needsSameAddress = (vm: ComputeNode): boolean =>
  networkModeOf(vm) === 'Bridge' &&
  vm.spec.network.addressing === 'Static' &&
  vm.spec.network.podAnnotations === undefined;

type ChangeStatus = Pick<PlacedVm['status'], 'placement' | 'nextPlacement' | 'refusedChange'>;

/** Completes a change whose pod is scheduled, and gives up one that is no longer wanted or possible. */
export function recordChange(vm: PlacedVm, instance: Instance, nowMs: number): ChangeStatus {
  const { pod, change } = instance;
  const { nextPlacement: next, refusedChange, power } = vm.status;
  const isApplied = next !== undefined && pod?.spec.nodeName !== undefined && !isPodOutdated(vm, pod);
  const placement = withSharing(isApplied ? upcomingPlacement(vm) : withMachine(vm, pod), instance.claims);
  const settled = { placement, nextPlacement: undefined, refusedChange: undefined };
  if (pod === undefined && needsSmallerPod(vm)) return { ...settled, placement: toDiskOnly(placement) };
  if (isApplied || !wantsChange(vm, placement)) return settled;
  const attempt = { generation: vm.metadata.generation ?? 0, sequence: power.sequence };
  const isRefused = refusedChange?.generation === attempt.generation && refusedChange.sequence === attempt.sequence;
  // A start has no smaller machine to fall back on, so it keeps trying, unless a drain needs a pod for the disk.
  const insists = isStartHeld(vm) && !instance.isCordoned;
  if (isRefused && !insists) return { ...settled, refusedChange };
  if (next === undefined || !matchesSpec(vm, next) || (change !== undefined && 'reason' in change)) return settled;
  const message = insists ? undefined : findRefusal(vm, instance, nowMs);
  return message === undefined
    ? { ...settled, nextPlacement: next }
    : { ...settled, refusedChange: { ...attempt, message } };
}

/** Placement knows neither quotas nor admission policies, and kube-scheduler does not know its reservations. */
function findRefusal(vm: PlacedVm, instance: Instance, nowMs: number): string | undefined {
  const { pod } = instance;
  const hasLasted = (since?: string | null): boolean => nowMs - Date.parse(since ?? '') > REFUSAL_GRACE_MS;
  const { stepError } = vm.status;
  if (pod === undefined)
    return stepError?.step === 'createVmPod' && hasLasted(stepError.since) ? stepError.message : undefined;
  const scheduled = conditionOf(pod, 'PodScheduled');
  const isRefused = !isPodOutdated(vm, pod) && scheduled?.status === 'False' && hasLasted(scheduled.lastTransitionTime);
  return isRefused ? explainUnschedulable(vm, instance, scheduled.message).slice(0, 1024) : undefined;
}

/** True if the change fits, and its allocation is not reserved yet. */
export function needsReservation(vm: PlacedVm, { change, peer }: Instance): boolean {
  const { placement, nextPlacement, refusedChange } = vm.status;
  // The other side of a move goes first. Its pod takes quota, and a refused pod here would keep it from being released.
  if (placement.isDiskOnly && peer?.node === 'Ready') return false;
  if (change === undefined || 'reason' in change || refusedChange !== undefined || !wantsChange(vm, placement))
    return false;
  return nextPlacement === undefined || allocationAnnotation(nextPlacement) !== allocationAnnotation(change);
}
