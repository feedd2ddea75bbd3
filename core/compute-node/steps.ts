/** Chooses the next step in a VM's life. Without a current observation of its cluster there is none. */

import type { Pod } from '../../crds/kubernetes.ts';
import { isTerminating } from '../pods/predicates.ts';
import { hasReleaseLabel } from '../release/label.ts';
import { isHeldByCopy } from './backup/active-copy.ts';
import { isCopy, isNodeLocal } from './disks/disk.ts';
import { claimExpansion } from './disks/growth.ts';
import { findTerminatingClaim, listClaimPatches } from './disks/protection.ts';
import { isPodOutdated, needsReservation, needsSameAddress } from './machine-change.ts';
import { awaitsRollBack } from './migration/advance.ts';
import { isAlive, isReceiver, isReplacingReceiver } from './migration/peer.ts';
import { activeMigration, isUndecided } from './migration/record.ts';
import { isHeldByCordon, MIGRATION_STEPS, needsTarget, nextReleaseStep, nextTransferStep } from './migration/steps.ts';
import { ABANDON_ANNOTATION, FINALIZER, RESTORE_ANNOTATION } from './names.ts';
import {
  deliveredSequence,
  type Instance,
  isPlaced,
  isPoweredOff,
  type Observation,
  type PlacedVm,
  type Vm,
} from './observation.ts';
import { hasOutdatedAgent, hasOutdatedQemu, imagePatch, metadataPatch } from './pod-updates.ts';
import { cutsPower } from './power.ts';
import { awaitsRecovery, isTooYoungToReplace } from './recovery.ts';

/** Each step is an activity type, so the names must not change. */
export const STEPS = [
  'addVmFinalizer',
  'placeVm',
  'reserveVmChange',
  'createVmPod',
  'updateVmPod',
  'upgradeVmPod',
  'protectVm',
  'expandVmClaim',
  'deleteVmPod',
  'releaseVm',
  'removeVmFinalizer',
  ...MIGRATION_STEPS,
] as const;
export type Step = (typeof STEPS)[number];

export function nextStep(vm: Vm, observation: Observation, nowMs: number): Step | undefined {
  const hasFinalizer = vm.metadata.finalizers?.includes(FINALIZER) === true;
  if (!hasFinalizer) return isTerminating(vm) ? undefined : 'addVmFinalizer';
  if (isTerminating(vm) && (!isPlaced(vm) || isAbandoned(vm) || isCopy(vm))) return 'removeVmFinalizer';
  if (!isPlaced(vm)) return vm.status.power.state === 'Running' ? 'placeVm' : undefined;
  if (isCopy(vm)) return undefined;
  if (observation.kind !== 'instance') return restoreTarget(vm, observation) === undefined ? undefined : 'placeVm';
  return nextInstanceStep(vm, observation, nowMs);
}

function nextInstanceStep(vm: PlacedVm, instance: Instance, nowMs: number): Step | undefined {
  const { pod, peer } = instance;
  if (isUndecided(vm.status.migration)) return nextTransferStep(vm, instance, nowMs);
  const isLeaving = isTerminating(vm) || vm.status.placement.state === 'Releasing';
  const isSettled = !isLeaving && (pod === undefined || isAlive(pod));
  // The upkeep comes last, because a step that keeps failing blocks those after it.
  if (isSettled) return nextSetupStep(vm, instance) ?? nextReleaseStep(peer) ?? nextUpkeepStep(vm, instance);
  return nextRemovalStep(vm, instance, isLeaving, nowMs) ?? nextReleaseStep(peer);
}

function nextRemovalStep(vm: PlacedVm, instance: Instance, isLeaving: boolean, nowMs: number): Step | undefined {
  const { pod } = instance;
  const migration = activeMigration(vm);
  if (pod === undefined) return migration === undefined ? 'releaseVm' : undefined;
  // Only the kubelet can confirm that qemu has exited, so a pod is never force deleted.
  if (isTerminating(pod))
    return cutsPower(vm, pod) && (pod.metadata.deletionGracePeriodSeconds ?? 0) > 1 ? 'deleteVmPod' : undefined;
  if (!isLeaving) return isTooYoungToReplace(pod, nowMs) ? undefined : 'deleteVmPod';
  if (migration?.phase === 'Refused' && awaitsRollBack(vm, instance))
    return metadataPatch(vm, instance) && 'updateVmPod';
  return 'deleteVmPod';
}

function nextSetupStep(vm: PlacedVm, instance: Instance): Step | undefined {
  const { pod, peer } = instance;
  if (isReceiver(pod)) return 'deleteVmPod';
  if (pod === undefined && isReplacingReceiver(vm) && peer?.pod !== undefined) return undefined;
  if (pod === undefined && isMoving(vm)) return 'placeVm';
  return needsReservation(vm, instance) ? 'reserveVmChange' : nextPodStep(vm, instance);
}

function nextPodStep(vm: PlacedVm, instance: Instance): Step | undefined {
  const { pod, node, runtime } = instance;
  if (pod === undefined)
    return node === 'Ready' && runtime !== undefined && !awaitsRecovery(vm) ? 'createVmPod' : undefined;
  if (pod.spec.nodeName === undefined)
    return isMoving(vm) || isPodOutdated(vm, pod) || isHeldByCordon(vm, instance) ? 'deleteVmPod' : undefined;
  if (pod.spec.nodeName !== vm.status.placement.node || shouldReplacePod(vm, pod, instance)) return 'deleteVmPod';
  // A request must not wait in the pod for a node that returns after the request has expired.
  if (node !== 'Ready') return undefined;
  const update = metadataPatch(vm, instance) && 'updateVmPod';
  const upgrade = isHeldByCopy(vm, instance) ? undefined : imagePatch(instance) && 'upgradeVmPod';
  // An upgrade comes before a start, unless it keeps failing and would block the start.
  const failed = vm.status.stepError?.step;
  return failed === 'upgradeVmPod' || failed === 'updateVmPod' ? (update ?? upgrade) : (upgrade ?? update);
}

/** Runs before a new request is sent to the pod, so that a start or a restart applies a pending change. */
function shouldReplacePod(vm: PlacedVm, pod: Pod, instance: Instance): boolean {
  if (findTerminatingClaim(vm, instance) !== undefined || isHeldByCopy(vm, instance)) return false;
  const { node, runtime, agent, change } = instance;
  // A Pending pod has no qemu container, for example because its volume cannot be attached on this node.
  const isOff = isPoweredOff(instance) || pod.status?.phase === 'Pending';
  if (isMoving(vm) && isOff) return true;
  const delivered = deliveredSequence(pod);
  if (!isPodOutdated(vm, pod)) return isUpgradedByRestart(vm, instance) && isRestarting(vm, delivered);
  if (delivered === undefined && agent?.state !== 'running') return true;
  const isConfirmed = vm.status.nextPlacement === undefined || change !== undefined;
  if (!isConfirmed || node !== 'Ready' || runtime === undefined || awaitsRecovery(vm)) return false;
  if (isOff && agent?.state !== 'running') return true;
  const { state, sequence } = vm.status.power;
  // Without a pod the VM would also be moved, which only a stop may cause.
  if (isMoving(vm) || state !== 'Running' || sequence <= (delivered ?? 0)) return false;
  return isRestarting(vm, delivered) || agent?.state === 'failed';
}

/** The kubelet always cuts the power in the end, which a restart with fallback None does not allow. */
function isRestarting({ status: { power } }: PlacedVm, delivered = 0): boolean {
  const { state, restart } = power;
  const isPending = restart?.result === 'Pending' && restart.sequence > delivered;
  return state === 'Running' && isPending && restart.fallback === 'Hard';
}

/**
 * A restart is all that a Release can ask for, so that of a member also applies a new qemu or agent. Other VMs keep their
 * pod, and with it their address.
 */
function isUpgradedByRestart(vm: PlacedVm, instance: Instance): boolean {
  const isOutdated = hasOutdatedQemu(instance) || hasOutdatedAgent(instance);
  const canReplace = instance.node === 'Ready' && instance.runtime !== undefined && !awaitsRecovery(vm);
  const isMember = hasReleaseLabel(vm);
  return isMember && isOutdated && canReplace && !isMoving(vm) && !needsSameAddress(vm);
}

function nextUpkeepStep(vm: PlacedVm, instance: Instance): Step | undefined {
  const lacksBudget = instance.pod !== undefined && instance.lacksBudget === true;
  if (lacksBudget || listClaimPatches(vm, instance).length > 0) return 'protectVm';
  if (needsTarget(vm, instance)) return 'placeVmTarget';
  return claimExpansion(vm, instance) && 'expandVmClaim';
}

/** The UID of the rebuilt cluster, once a user has confirmed it. The old cluster might still run the VM. */
export function restoreTarget(vm: Vm, observation: Observation): string | undefined {
  const successorUid = observation.kind === 'unreachable' ? observation.successorUid : undefined;
  return !isTerminating(vm) && successorUid === vm.metadata.annotations?.[RESTORE_ANNOTATION]
    ? successorUid
    : undefined;
}

const isAbandoned = ({ metadata }: Vm): boolean => metadata.annotations?.[ABANDON_ANNOTATION] === 'true';

export const wantsOtherNode = ({ spec, status: { placement } }: PlacedVm): boolean =>
  (spec.placement?.nodeName ?? placement.node) !== placement.node;

/** A VM on a claim follows `nodeName` without a copy. A migration that has no second pod must not keep it on a dead node. */
const isMoving = (vm: PlacedVm): boolean =>
  wantsOtherNode(vm) && !isNodeLocal(vm, vm.status.placement) && vm.status.migration?.peer === undefined;
