/** Migrates a VM off a cordoned node. PodDisruptionBudgets hold up `kubectl drain` meanwhile, so no webhook is needed. */

import type { Migration } from '../../../crds/compute/migration.ts';
import type { Cause } from '../../cause.ts';
import { describeDrainDeadline } from '../../pods/drain-cap.ts';
import { isTerminating } from '../../pods/predicates.ts';
import { truncateText } from '../../util/truncate.ts';
import { pointsAtAnotherVmsDisk } from '../disks/disk.ts';
import type { Instance, PlacedVm, Vm } from '../observation.ts';
import { WAITING_FOR_BUDGET } from './budgets.ts';
import { cordonPolicyOf, findLiveBlocker, findMigrationBlocker } from './eligibility.ts';
import { describeNodeDisks, holdsNode, isMeantToBeOff } from './node-disks.ts';
import { explainStuckPeer } from './peer.ts';
import {
  ABORTED,
  activeMigration,
  beginMigration,
  hasMigrationBegun,
  MAX_FAILURES,
  msInPhase,
  POD_REFUSED,
} from './record.ts';

const NODE_CORDONED = 'NodeCordoned';
/** The reason of `DrainBlocked` for a VM that a drain would move, although the cordon does not. */
export const AWAITING_DRAIN = 'AwaitingDrain';
export const WAITING_FOR_TEMPORAL = 'WaitingForTemporal';
export const TEMPORAL_IS_DOWN =
  'No move begins or ends while Temporal is unavailable. If its volume is on a drained node, uncordon that node';
const RETRY_DELAY_MS = 10_000;
/** Leaves room in the condition's message for the disks and the advice. */
const MAX_CAUSE_LENGTH = 500;

const WAYS_OUT =
  'Remove the cause, or uncordon the node. If the node will return, set spec.migration.onCordon: Stay to let the drain pass';

const STAYS: Cause = {
  reason: 'PolicyStay',
  message: 'spec.migration.onCordon is Stay. Change it, or run holdfast vm migrate',
};

export const mustLeave = (vm: PlacedVm, instance: Instance): boolean =>
  instance.isCordoned === true &&
  cordonPolicyOf(vm, instance) !== 'Stay' &&
  !isTerminating(vm) &&
  vm.status.placement.state === 'Bound';

/** Returns `status.migration`, with a new migration if one is due. */
export function followCordon(vm: PlacedVm, instance: Instance, nowMs: number): Migration | undefined {
  const { migration: last, placement } = vm.status;
  if (!instance.isCordoned) return last && { ...last, failures: undefined };
  const mayRestart = cordonPolicyOf(vm, instance) === 'LiveOrRestart';
  const fallback = (last?.failures ?? 0) < MAX_FAILURES ? 'LiveOrRestart' : 'Restart';
  const strategy = mayRestart ? fallback : 'Live';
  // A migration can wait for long, and its owner may allow or forbid a reboot meanwhile.
  if (last?.phase === 'Pending' && last.cause === 'Cordon') return { ...last, strategy };
  if (activeMigration(vm) !== undefined || !mustLeave(vm, instance) || findRefusal(vm, instance)) return last;
  if (last?.failures !== undefined && msInPhase(last, nowMs) < RETRY_DELAY_MS) return last;
  return beginMigration(last, { cause: 'Cordon', strategy, sourceNode: placement.node }, nowMs);
}

function findRefusal(vm: PlacedVm, instance: Instance): Cause | undefined {
  if (cordonPolicyOf(vm, instance) === 'Stay') return STAYS;
  const { migration: last } = vm.status;
  const isOff = isMeantToBeOff(vm, instance) || instance.agent?.state === 'stopped';
  const mayRestart = cordonPolicyOf(vm, instance) === 'LiveOrRestart';
  const blocker = findMigrationBlocker(vm) ?? (isOff || mayRestart ? undefined : findLiveBlocker(vm, instance));
  if (blocker !== undefined || last?.failures === undefined) return blocker;
  const advice = `Run holdfast vm migrate${instance.isBeingRemoved ? '' : ', or uncordon the node and drain it again'}`;
  if (last.reason === ABORTED) return { reason: ABORTED, message: `The migration was aborted. ${advice}` };
  const hasRebootLeft = mayRestart && (last.mode === 'Live' || last.reason === WAITING_FOR_BUDGET);
  if (last.failures < MAX_FAILURES || hasRebootLeft) return undefined;
  return { reason: 'TooManyFailures', message: `${last.failures} moves have failed. ${advice}. ${last.message}` };
}

/** Why a VM that should leave its node is not doing so. */
export function explainBlockedDrain(vm: PlacedVm, instance: Instance): Cause | undefined {
  const isWanted = instance.isBeingRemoved || (instance.isDrained && holdsNode(vm, instance));
  const isAtRisk = isWanted && !isTerminating(vm) && vm.status.placement.state === 'Bound';
  if (!isAtRisk && !mustLeave(vm, instance)) return undefined;
  const { phase, reason, message = '' } = activeMigration(vm) ?? {};
  const waiting = phase === 'Pending' && reason !== undefined ? { reason, message } : explainStuckPeer(vm, instance);
  const cause = (phase === undefined ? findRefusal(vm, instance) : waiting) ?? findRefusedObject(vm);
  if (cause === undefined) return undefined;
  if (awaitsDrain(vm, instance, cause))
    return {
      reason: AWAITING_DRAIN,
      message: `Node ${vm.status.placement.node} is cordoned, which reboots no VM. A drain moves this one with a reboot, if another node can take it. ${cause.message}`,
    };
  const cap = instance.drainDeadline ? `. ${describeDrainDeadline(instance.drainDeadline).slice(0, -1)}` : '';
  const [taint] = instance.drainingTaints ?? [];
  const subject = `The VM cannot leave node ${vm.status.placement.node}${taint ? `, which has the taint ${taint.key}` : ''}${cap}`;
  const disks = isMeantToBeOff(vm, instance) ? describeNodeDisks(vm, instance) : undefined;
  if (disks === undefined) return { ...cause, message: `${subject}. ${cause.message}` };
  const advice = instance.isBeingRemoved ? [] : [WAYS_OUT];
  const detail = truncateText(cause.message, MAX_CAUSE_LENGTH).replace(/\.$/, '');
  return { ...cause, message: [subject, detail, disks, ...advice].join('. ') };
}

/** From the first refusal until the next attempt. */
function findRefusedObject({ status: { migration, stepError } }: PlacedVm): Cause | undefined {
  if (stepError?.step === 'createVmTarget' || stepError?.step === 'createVmPod')
    return { reason: POD_REFUSED, message: stepError.message };
  const isOfCordon = migration?.cause === 'Cordon' && migration.reason === POD_REFUSED;
  return isOfCordon ? { reason: POD_REFUSED, message: migration.message ?? '' } : undefined;
}

/** For the time in which no workflow runs. */
export function explainAwaitedTemporal(vm: PlacedVm, instance: Instance): Cause | undefined {
  const isLeaving = mustLeave(vm, instance) || activeMigration(vm)?.cause === 'Cordon';
  return isLeaving ? { reason: WAITING_FOR_TEMPORAL, message: TEMPORAL_IS_DOWN } : undefined;
}

const awaitsDrain = (vm: PlacedVm, instance: Instance, { reason }: Cause): boolean =>
  vm.spec.migration?.onCordon === undefined &&
  cordonPolicyOf(vm, instance) === 'Live' &&
  reason === findLiveBlocker(vm, instance)?.reason;

const staysOnCordonedNode = (vm: Vm, { isCordoned }: Instance): boolean =>
  isCordoned === true && vm.status.placement?.state === 'Bound' && activeMigration(vm) === undefined;

/** Names the disks that a drain passes over, because their VM has `onCordon: Stay` and does not run. */
export function explainDisksLeftOnNode(vm: PlacedVm, instance: Instance): Cause | undefined {
  const isPassedOver = instance.isCordoned && !holdsNode(vm, instance) && !pointsAtAnotherVmsDisk(vm);
  const disks = isPassedOver && !hasMigrationBegun(vm) ? describeNodeDisks(vm, instance) : undefined;
  if (disks === undefined) return undefined;
  return {
    reason: NODE_CORDONED,
    message: `${disks}. The node is cordoned, and a drain does not wait for this VM. If the node will not return, move or back up the VM first`,
  };
}

/** Why a VM that is off has no pod on its node, as after an eviction. */
export function explainEvictedVm(vm: Vm, instance: Instance): Cause | undefined {
  const hasPodOnNode = instance.pod?.spec.nodeName !== undefined;
  if (hasPodOnNode || !staysOnCordonedNode(vm, instance) || !isMeantToBeOff(vm, instance)) return undefined;
  return {
    reason: NODE_CORDONED,
    message: `The VM has no pod on node ${vm.status.placement?.node}, and cannot start there until the node is uncordoned`,
  };
}
