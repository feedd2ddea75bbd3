/**
 * Migrates a VM that keeps its root claim, so that nothing is copied.
 *
 * The rule: the VM never has two pods. Its placement is exchanged with a reservation on the other node, and only once its
 * pod is gone. The reservation then keeps the way back, until the guest runs on the target. It is not a `peer`, whose
 * cleanup would delete the claim.
 *
 * For example, from node a to node b:
 *
 *   phase       placement  reservation  waits until
 *   Switching   a          b            the pod on a is gone. Then the two are exchanged.
 *   Switching   b          a            a pod is scheduled on b.
 *   Yielded     b          a            the guest runs on b, or is off as requested.
 *   Accepted    b          a            the reservation is dropped, which completes the migration.
 *
 * A failure on b leads to Aborting, which exchanges the two again, and to Refused. Without a way back, the VM gets another
 * target if its guest cannot have run on b, and otherwise stays there.
 */

import type { Migration } from '../../../crds/compute/migration.ts';
import type { Cause } from '../../cause.ts';
import { isTerminating } from '../../pods/predicates.ts';
import { findTerminatingVolumeClaim } from '../disks/protection.ts';
import { OUT_OF_SERVICE_TAINT } from '../names.ts';
import { type Instance, isPoweredOff, type PlacedVm, type Vm } from '../observation.ts';
import { DISK_MISSING, type PowerStatus } from '../protocol.ts';
import { restoreStateOf } from '../restore/state.ts';
import { type Clock, DELETED, findSlowStart, findWithdrawal, nodeNotReady, TARGET_CORDONED } from './abort.ts';
import { fail, withCause, withShortMessage } from './advance.ts';
import { deliverablePower } from './disk-only.ts';
import { isAlive } from './peer.ts';
import {
  enterPhase,
  isReattaching,
  isUndecided,
  msInPhase,
  POD_REFUSED,
  RESERVATION_FIELD,
  reservationOf,
} from './record.ts';

const RESERVATION_LOST: Cause = {
  reason: 'ReservationLost',
  message: `status.migration.${RESERVATION_FIELD} is missing or is for another cluster`,
};

const isOnTarget = ({ status }: PlacedVm): boolean => status.placement.node === status.migration?.targetNode;

export function advanceReattachment(vm: PlacedVm, instance: Instance, clock: Clock): Migration | undefined {
  const { migration } = vm.status;
  return migration && withShortMessage(advance(vm, instance, migration, clock));
}

function advance(vm: PlacedVm, instance: Instance, migration: Migration, clock: Clock): Migration {
  const { nowMs } = clock;
  const { phase } = migration;
  const reservation = reservationOf(migration);
  if (phase === 'Accepted') return reservation === undefined ? enterPhase(migration, 'Completed', nowMs) : migration;
  if (phase === 'Refused')
    return hasSettled(vm, instance, migration, clock) ? fail(migration, instance, nowMs) : migration;
  if (reservation?.clusterUid !== vm.status.placement.clusterUid)
    return fail(withCause(migration, RESERVATION_LOST), instance, nowMs);
  if (isTerminating(vm)) return enterPhase(withCause(migration, DELETED), 'Refused', nowMs);
  if (phase === 'Aborting') return advanceAbort(vm, instance, migration, nowMs);
  const cause = (isOnTarget(vm) ? findTargetFailure : findReasonToStay)(vm, instance, migration, clock);
  if (cause !== undefined)
    return advanceAbort(vm, instance, enterPhase(withCause(migration, cause), 'Aborting', nowMs), nowMs);
  return isOnTarget(vm) ? advanceArrival(vm, instance, migration, nowMs) : enterPhase(migration, 'Switching', nowMs);
}

/** Only while the migration lasts does the VM get a pod despite a cordon or recoveryPolicy Manual. */
function hasSettled(vm: PlacedVm, instance: Instance, migration: Migration, clock: Clock): boolean {
  if (reservationOf(migration) !== undefined) return false;
  const limitMs = clock.schedulingTimeoutMs + vm.spec.terminationGracePeriodSeconds * 1000;
  const isHopeless = isTerminating(vm) || instance.node !== 'Ready' || msInPhase(migration, clock.nowMs) > limitMs;
  return isHopeless || currentReport(vm, instance) !== undefined;
}

/** `Yielded` is stored before the target's pod gets a power request, so without it no guest has run there. */
function advanceArrival(vm: PlacedVm, instance: Instance, migration: Migration, nowMs: number): Migration {
  if (instance.pod?.spec.nodeName !== migration.targetNode) return migration;
  const yielded = enterPhase(migration, 'Yielded', nowMs);
  const report = currentReport(vm, instance);
  const hasArrived = report !== undefined && (report.state === 'running' || isPoweredOff(instance));
  return hasArrived ? { ...enterPhase(yielded, 'Accepted', nowMs), failures: undefined } : yielded;
}

const currentReport = (vm: PlacedVm, { pod, agent }: Instance): PowerStatus | undefined =>
  isAlive(pod) && agent?.sequence === deliverablePower(vm).sequence ? agent : undefined;

function findReasonToStay(vm: PlacedVm, source: Instance, migration: Migration): Cause | undefined {
  if (isUnaccountedFor(source)) return nodeNotReady(migration.sourceNode);
  if (source.reservation?.node !== 'Ready') return nodeNotReady(migration.targetNode);
  if (source.reservation.isCordoned) return TARGET_CORDONED;
  // Once the guest is shutting down, staying would not save the reboot.
  if (!isAlive(source.pod)) return undefined;
  const claim = findTerminatingVolumeClaim(vm, source);
  if (claim === undefined) return findWithdrawal(vm, source, migration);
  return { reason: 'InvalidClaim', message: `PersistentVolumeClaim ${claim.name} is being deleted` };
}

/** Such a node may run a guest even without a pod, if someone has force deleted it. */
const isUnaccountedFor = ({ node, isFenced }: Instance): boolean => node !== 'Ready' && !isFenced;

function findTargetFailure(vm: PlacedVm, target: Instance, migration: Migration, clock: Clock): Cause | undefined {
  const { targetNode } = migration;
  if (target.node !== 'Ready') return nodeNotReady(targetNode);
  const report = currentReport(vm, target);
  // Network storage can take a while to release the lock of the old pod.
  if (report?.state === 'failed' && report.reason !== 'DiskLocked')
    return {
      reason: 'TargetFailed',
      message: `The VM did not start on node ${targetNode}: ${report.message ?? report.reason}`,
    };
  // A stopped VM does not open its disk, but the boot count is stored next to it.
  if (
    report?.state === 'stopped' &&
    report.bootCount === 0 &&
    vm.status.bootCount > (vm.status.recovery?.earlierBoots ?? 0)
  )
    return {
      reason: DISK_MISSING,
      message: `On node ${targetNode}, the claim of spec.root.claimName lacks the VM's data`,
    };
  return report?.state === 'running' || report?.state === 'stopped'
    ? undefined
    : findSlowStart(vm, target, migration, clock);
}

function advanceAbort(vm: PlacedVm, instance: Instance, migration: Migration, nowMs: number): Migration {
  if (needsNewTarget(vm, instance, migration)) return migration;
  const canReturn = hasWayBack(instance) && !findTerminatingVolumeClaim(vm, instance);
  if (!isOnTarget(vm) || !canReturn) return enterPhase(migration, 'Refused', nowMs);
  if (!isUnaccountedFor(instance)) return migration;
  const { reason, message } = nodeNotReady(migration.targetNode);
  const advice = `If the VM does not return, power that node off and give it the taint ${OUT_OF_SERVICE_TAINT}`;
  return withCause(migration, { reason, message: `${message}. ${advice}` });
}

const hasWayBack = ({ reservation }: Instance): boolean => reservation?.node === 'Ready' && !reservation.isBeingRemoved;

const mayHaveRunOnTarget = (migration: Migration | undefined): boolean =>
  migration?.transitions.some(({ phase }) => phase === 'Yielded') === true;

/** True if the VM cannot return, and its pod was never scheduled on the target, which other pods may have filled. */
export function needsNewTarget(vm: PlacedVm, instance: Instance, migration: Migration | undefined): boolean {
  const cannotReturn = migration?.phase === 'Aborting' && isOnTarget(vm) && !hasWayBack(instance);
  if (!cannotReturn || mayHaveRunOnTarget(migration) || instance.pod?.spec.nodeName !== undefined) return false;
  const wouldFailAnywhere = migration.reason === POD_REFUSED || findTerminatingVolumeClaim(vm, instance) !== undefined;
  // A recovery waits for the migration to end.
  return !wouldFailAnywhere && restoreStateOf(vm).request === 'none';
}

/** `status.migration` once the VM is placed on `targetNode`. Repeated attempts must not lengthen the transitions. */
export function withNewTarget(vm: Vm, targetNode: string): Migration | undefined {
  const { migration } = vm.status;
  if (migration?.phase !== 'Aborting' || !isReattaching(vm)) return migration;
  return {
    ...withCause(migration, undefined),
    phase: 'Switching',
    transitions: migration.transitions.slice(0, -1),
    targetNode,
  };
}

/** True while the VM has to give up its node for the reservation. At other times it takes the usual steps. */
export const isDetaching = (vm: PlacedVm): boolean =>
  isReattaching(vm) && vm.status.migration?.phase === (isOnTarget(vm) ? 'Aborting' : 'Switching');

/** True once no guest can be using the claim. */
export function isDetached({ status }: PlacedVm, instance: Instance): boolean {
  return instance.pod === undefined && !(mayHaveRunOnTarget(status.migration) && isUnaccountedFor(instance));
}

export const nextDetachedStep = (vm: PlacedVm, instance: Instance): 'placeVm' | 'adoptVmTarget' =>
  needsNewTarget(vm, instance, vm.status.migration) ? 'placeVm' : 'adoptVmTarget';

export const nextReservationStep = ({ status: { migration } }: PlacedVm): 'releaseVmPeer' | undefined =>
  reservationOf(migration) === undefined || isUndecided(migration) ? undefined : 'releaseVmPeer';

/** The VM as the objects of its reservation have it. */
export function asReservation(vm: PlacedVm): PlacedVm | undefined {
  const placement = reservationOf(vm.status.migration);
  return placement && { ...vm, status: { ...vm.status, placement } };
}

/** Exchanges the placement and the reservation. */
export function swapWithReservation({ status }: PlacedVm, nowMs: number): PlacedVm['status'] {
  const { placement, migration } = status;
  const reservation = reservationOf(migration);
  if (migration === undefined || reservation === undefined) return status;
  return {
    ...status,
    placement: { ...reservation, placedAt: new Date(nowMs).toISOString() },
    migration: { ...migration, [RESERVATION_FIELD]: placement },
    nextPlacement: undefined,
    refusedChange: undefined,
  };
}
