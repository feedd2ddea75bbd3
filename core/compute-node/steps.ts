/** Chooses the next step in a VM's life. Without a current observation of its cluster there is none. */

import { isTerminating } from '../pods/predicates.ts';
import { isBlockedByBackup } from './backup/active-copy.ts';
import { explainAwaitedBackup } from './backup/last-backup.ts';
import { isPolicyChecked } from './disks/deletion-default.ts';
import { pointsAtAnotherVmsDisk } from './disks/disk.ts';
import { volumeClaimExpansion } from './disks/growth.ts';
import { isMover } from './disks/mover.ts';
import { listVolumeClaimPatches } from './disks/protection.ts';
import { isPodOutdated, needsReservation } from './machine-change.ts';
import { awaitsRollBack } from './migration/advance.ts';
import { isAlive, isReceiver, isReplacingReceiver } from './migration/peer.ts';
import { isDetached, isDetaching, nextDetachedStep, nextReservationStep } from './migration/reattach.ts';
import { activeMigration, isUndecided, keepsVolumeClaim } from './migration/record.ts';
import {
  isBlockedByCordon,
  MIGRATION_STEPS,
  needsTarget,
  nextReleaseStep,
  nextTransferStep,
} from './migration/steps.ts';
import { ABANDON_ANNOTATION, FINALIZER, RESTORE_ANNOTATION } from './names.ts';
import {
  deliveredSequence,
  type Instance,
  isPlaced,
  type PlacedVm,
  type Vm,
  type VmObservation,
} from './observation.ts';
import { canCreatePod, isChangingNode, isTooYoungToReplace, shouldReplacePod } from './pod-replacement.ts';
import { imagePatch, metadataPatch } from './pod-updates.ts';
import { cutsPower } from './power.ts';
import { isReturnDeferred } from './rebuild/state.ts';
import { hasSpareRestorePod, nextRestoreStep, RESTORE_STEPS } from './restore/advance.ts';
import { activeRestore, awaitsUserData } from './restore/record.ts';
import { isLeavingPlacement, nextEarlierDisksStep, nextRecoveryStep, RECOVERY_STEPS } from './restore/recover.ts';

/** Each step is an activity type, so the names must not change. */
const STEPS = [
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
  ...RESTORE_STEPS,
  ...RECOVERY_STEPS,
] as const;
export type Step = (typeof STEPS)[number];

export function nextStep(vm: Vm, observation: VmObservation, nowMs: number): Step | undefined {
  const hasFinalizer = vm.metadata.finalizers?.includes(FINALIZER) === true;
  if (!hasFinalizer) return isTerminating(vm) ? undefined : 'addVmFinalizer';
  if (!isPolicyChecked(vm)) return 'addVmFinalizer';
  if (isTerminating(vm) && (!isPlaced(vm) || isAbandoned(vm) || pointsAtAnotherVmsDisk(vm))) return 'removeVmFinalizer';
  if (!isPlaced(vm))
    return vm.status.power.state === 'Running' || activeRestore(vm) || isMover(vm) ? 'placeVm' : undefined;
  if (pointsAtAnotherVmsDisk(vm)) return undefined;
  if (observation.kind !== 'instance')
    return confirmedClusterUid(vm, observation) === undefined ? undefined : 'placeVm';
  if (hasSpareRestorePod(vm, observation)) return 'deleteVmRestorePod';
  if (vm.status.recovery?.previous !== undefined) return 'replaceVmObjects';
  return isLeavingPlacement(vm) ? nextRecoveryStep(vm, observation) : nextInstanceStep(vm, observation, nowMs);
}

function nextInstanceStep(vm: PlacedVm, instance: Instance, nowMs: number): Step | undefined {
  const { pod, peer } = instance;
  if (isDetaching(vm))
    return isDetached(vm, instance) ? nextDetachedStep(vm, instance) : nextRemovalStep(vm, instance, true, nowMs);
  if (isUndecided(vm.status.migration) && !keepsVolumeClaim(vm)) return nextTransferStep(vm, instance, nowMs);
  const isLeaving = isTerminating(vm) || vm.status.placement.state === 'Releasing';
  const isSettled = !isLeaving && (pod === undefined || isAlive(pod));
  // The upkeep comes last, because a step that keeps failing blocks those after it.
  if (isSettled) return nextSetupStep(vm, instance) ?? nextReleaseStep(peer) ?? nextUpkeepStep(vm, instance, nowMs);
  return nextRemovalStep(vm, instance, isLeaving, nowMs) ?? nextReleaseStep(peer) ?? nextReservationStep(vm);
}

function nextRemovalStep(vm: PlacedVm, instance: Instance, isLeaving: boolean, nowMs: number): Step | undefined {
  const { pod } = instance;
  const migration = activeMigration(vm);
  if (explainAwaitedBackup(vm, instance) !== undefined) return nextLastBackupStep(vm, instance);
  if (pod === undefined) return (migration ?? instance.restorePod) === undefined ? 'releaseVm' : undefined;
  // Only the kubelet can confirm that qemu has exited, so a pod is never force deleted.
  if (isTerminating(pod))
    return cutsPower(vm, pod) && (pod.metadata.deletionGracePeriodSeconds ?? 0) > 1 ? 'deleteVmPod' : undefined;
  if (!isLeaving) return isTooYoungToReplace(pod, nowMs) ? undefined : 'deleteVmPod';
  if (migration?.phase === 'Refused' && awaitsRollBack(vm, instance))
    return metadataPatch(vm, instance) && 'updateVmPod';
  return 'deleteVmPod';
}

/** The pod still gets the requests of backups, unless it has never been the one to run the guest. */
function nextLastBackupStep(vm: PlacedVm, instance: Instance): Step | undefined {
  const { pod, node } = instance;
  const takesRequests = node === 'Ready' && isAlive(pod) && !isReceiver(pod) && deliveredSequence(pod) !== undefined;
  return takesRequests && needsUpdate(vm, instance) ? 'updateVmPod' : undefined;
}

interface SetupRule {
  name: string;
  when(vm: PlacedVm, instance: Instance): boolean;
  /** Undefined means that the setup waits. */
  step: Step | undefined;
}

const RESERVE_CHANGE: SetupRule = {
  name: 'a change needs a reservation',
  when: needsReservation,
  step: 'reserveVmChange',
};

/** In both lists, the first rule that applies decides. */
const RULES_WITHOUT_POD: readonly SetupRule[] = [
  {
    name: 'the other pod of a migration still exists',
    when: (vm, { peer }) => isReplacingReceiver(vm) && peer?.pod !== undefined,
    step: undefined,
  },
  { name: 'the VM changes node', when: isChangingNode, step: 'placeVm' },
  RESERVE_CHANGE,
  { name: 'the Secret needs the user data of a backup', when: awaitsUserData, step: undefined },
  { name: 'the node can take a pod', when: canCreatePod, step: 'createVmPod' },
];

const RULES_WITH_POD: readonly SetupRule[] = [
  { name: 'the pod is only a receiver', when: (_, { pod }) => isReceiver(pod), step: 'deleteVmPod' },
  RESERVE_CHANGE,
  { name: 'the unscheduled pod is of no use', when: hasUselessUnscheduledPod, step: 'deleteVmPod' },
  { name: 'the pod awaits the scheduler', when: (_, { pod }) => pod?.spec.nodeName === undefined, step: undefined },
  {
    name: 'the pod is on another node',
    when: (vm, { pod }) => pod?.spec.nodeName !== vm.status.placement.node,
    step: 'deleteVmPod',
  },
  // Comes before a new request is sent to the pod, so that a start or a restart applies a pending change.
  { name: 'the VM needs a new pod', when: shouldReplacePod, step: 'deleteVmPod' },
  // A request must not wait in the pod for a node that returns after the request has expired.
  { name: 'the node is not ready', when: (_, { node }) => node !== 'Ready', step: undefined },
  // An upgrade comes before a start, unless it keeps failing and would block the start. See also `keepsStepError`.
  {
    name: 'an update is due after a failed patch',
    when: (vm, instance) => hasFailedPatch(vm) && needsUpdate(vm, instance),
    step: 'updateVmPod',
  },
  {
    name: 'an upgrade is due',
    when: (vm, instance) => !isBlockedByBackup(vm, instance) && imagePatch(instance) !== undefined,
    step: 'upgradeVmPod',
  },
  { name: 'an update is due', when: needsUpdate, step: 'updateVmPod' },
];

function nextSetupStep(vm: PlacedVm, instance: Instance): Step | undefined {
  const rules = instance.pod === undefined ? RULES_WITHOUT_POD : RULES_WITH_POD;
  return rules.find((rule) => rule.when(vm, instance))?.step;
}

function hasUselessUnscheduledPod(vm: PlacedVm, instance: Instance): boolean {
  const { pod } = instance;
  if (pod === undefined || pod.spec.nodeName !== undefined) return false;
  return isChangingNode(vm) || isPodOutdated(vm, pod) || isBlockedByCordon(vm, instance);
}

function needsUpdate(vm: PlacedVm, instance: Instance): boolean {
  return metadataPatch(vm, instance) !== undefined;
}

const hasFailedPatch = ({ status: { stepError } }: Vm): boolean =>
  stepError?.step === 'upgradeVmPod' || stepError?.step === 'updateVmPod';

/** An error stays while its step is next. That of an upgrade lets an update go first, so it stays until that has run. */
export const keepsStepError = (failed: string | undefined, next: Step | undefined): boolean =>
  failed === next || (failed === 'upgradeVmPod' && next === 'updateVmPod');

function nextUpkeepStep(vm: PlacedVm, instance: Instance, nowMs: number): Step | undefined {
  const lacksBudget = instance.pod !== undefined && instance.lacksBudget === true;
  if (lacksBudget || listVolumeClaimPatches(vm, instance).length > 0) return 'protectVm';
  const release = nextEarlierDisksStep(vm, instance);
  if (release !== undefined) return release;
  if (needsTarget(vm, instance)) return 'placeVmTarget';
  // The claims have the mark of this instance by now, so dropping the reservation leaves them protected.
  return (
    nextReservationStep(vm) ??
    nextRestoreStep(vm, instance, nowMs) ??
    (isReturnDeferred(vm) && vm.status.power.state === 'Running' ? 'recoverVm' : undefined) ??
    (volumeClaimExpansion(vm, instance) && 'expandVmClaim')
  );
}

/** The UID of the rebuilt cluster, once a user has confirmed it. The old cluster might still run the VM. */
export function confirmedClusterUid(vm: Vm, observation: VmObservation): string | undefined {
  const successorUid = observation.kind === 'unreachable' ? observation.successorUid : undefined;
  return !isTerminating(vm) && successorUid === vm.metadata.annotations?.[RESTORE_ANNOTATION]
    ? successorUid
    : undefined;
}

const isAbandoned = ({ metadata }: Vm): boolean => metadata.annotations?.[ABANDON_ANNOTATION] === 'true';
