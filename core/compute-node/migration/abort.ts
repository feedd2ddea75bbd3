/** Why a migration that has a target is given up. */

import type { Migration } from '../../../crds/compute/migration.ts';
import type { Cause } from '../../cause.ts';
import { conditionOf, isTerminating } from '../../pods/predicates.ts';
import { findMountProblem } from '../disks/claim-problems.ts';
import type { Instance, PlacedVm } from '../observation.ts';
import { findContainerProblem } from '../pod-problems.ts';
import { TARGET_DISK_LOST } from '../transfer.ts';
import { BUDGETS_UNKNOWN, WAITING_FOR_BUDGET } from './budgets.ts';
import { mustLeave } from './cordon.ts';
import { deliverablePower, needsRoomElsewhere } from './disk-only.ts';
import { isAlive, reportOf, reportsOf } from './peer.ts';
import { hasLostDisk, keepsVolumeClaim, msInPhase, POD_REFUSED } from './record.ts';

export interface Clock {
  nowMs: number;
  schedulingTimeoutMs: number;
}

/** A quota can take a moment to notice that the target of an earlier migration is gone. */
const REFUSAL_GRACE_MS = 20_000;

export const DELETED: Cause = { reason: 'Deleted', message: 'The ComputeNode is being deleted' };
const UNCORDONED: Cause = { reason: 'Uncordoned', message: 'The VM no longer has to leave its node' };
const REBOOT_FORBIDDEN: Cause = {
  reason: 'PolicyChanged',
  message: 'spec.migration.onCordon no longer allows a reboot',
};
const NOT_NEEDED: Cause = { reason: 'NotNeeded', message: 'No start waits for room on another node' };
const POWER_CHANGED: Cause = { reason: 'PowerChanged', message: 'A start, stop or restart came first' };
export const TARGET_CORDONED: Cause = { reason: 'TargetCordoned', message: 'The target node was cordoned' };
/** One side has given up, and the report with the reason has not arrived. */
export const AGENT_GAVE_UP: Cause = { reason: 'TransferFailed', message: 'An agent ended the migration' };

/** False if the migration was only called off, which says nothing about the next one. */
export const countsAsFailure = ({ reason }: Pick<Migration, 'reason'>): boolean =>
  reason !== WAITING_FOR_BUDGET &&
  ![DELETED, UNCORDONED, NOT_NEEDED, REBOOT_FORBIDDEN, POWER_CHANGED, TARGET_CORDONED].some(
    (cause) => cause.reason === reason,
  );

/** Applies before there is a target too. */
export function findWithdrawal(vm: PlacedVm, instance: Instance, { cause, mode, phase }: Migration): Cause | undefined {
  if (isTerminating(vm)) return DELETED;
  if (cause === 'Start') return phase === 'Pending' && !needsRoomElsewhere(vm, instance) ? NOT_NEEDED : undefined;
  if (cause !== 'Cordon') return undefined;
  if (!mustLeave(vm, instance)) return UNCORDONED;
  if (mode === 'Restart' && vm.spec.migration?.onCordon === 'Live') return REBOOT_FORBIDDEN;
  // The budgets are asked again right before the guest goes down. A wait here could be for a VM that waits for this one.
  const { budgetBlocker } = instance;
  const isCopied = reportOf(vm, instance)?.awaitsReboot === true && budgetBlocker !== BUDGETS_UNKNOWN;
  return isCopied || keepsVolumeClaim(vm) ? budgetBlocker : undefined;
}

/** What one side sees when the other fails. The report with the cause can arrive later. */
export const isSymptom = ({ reason }: { reason?: string }): boolean =>
  reason === AGENT_GAVE_UP.reason || reason === 'CopyFailed' || reason === 'MigrationFailed';

export function findReportedFailure(vm: PlacedVm, instance: Instance): Cause | undefined {
  if (hasLostDisk(vm.status.migration ?? {}, reportsOf(vm, instance))) return TARGET_DISK_LOST;
  const reports = [reportOf(vm, instance.peer), reportOf(vm, instance)];
  const failures = reports.filter((report) => report?.reason !== undefined);
  const { reason, message = '' } = failures.find((report) => report && !isSymptom(report)) ?? failures[0] ?? {};
  if (reason !== undefined) return { reason, message };
  return reports.some((each) => each?.state === 'refused' || each?.state === 'rolledBack') ? AGENT_GAVE_UP : undefined;
}

export function findAbortCause(vm: PlacedVm, source: Instance, migration: Migration, clock: Clock): Cause | undefined {
  const failure = findReportedFailure(vm, source) ?? findLostPod(source, migration);
  if (failure !== undefined) return failure;
  if (isTerminating(vm)) return DELETED;
  if (deliverablePower(vm).sequence !== migration.power?.sequence) return POWER_CHANGED;
  // Once the source has yielded, the quickest way to a running guest is forward.
  if (reportOf(vm, source)?.state === 'yielded') return undefined;
  if (!isAlive(source.pod)) return lostPod('source');
  const downNode = [source, source.peer].findIndex((side) => side?.node !== 'Ready');
  if (downNode >= 0) return nodeNotReady(downNode === 0 ? migration.sourceNode : migration.targetNode);
  if (source.peer?.isCordoned) return TARGET_CORDONED;
  const isStarting = migration.phase === 'Preparing' && !hasJustAwaitedCd(source.peer, clock);
  const slowStart = isStarting ? findSlowStart(vm, source.peer, migration, clock) : undefined;
  return findWithdrawal(vm, source, migration) ?? slowStart;
}

/** A download may take any time, and the target's agent gives up one that fails. Its time to get ready begins afterwards. */
function hasJustAwaitedCd(target: Instance | undefined, { nowMs, schedulingTimeoutMs }: Clock): boolean {
  const { isAwaited, awaitedUntil = '' } = target?.agent?.cdrom ?? {};
  return isAwaited === true || nowMs - Date.parse(awaitedUntil) <= schedulingTimeoutMs;
}

export const nodeNotReady = (node: string | undefined): Cause => ({
  reason: 'NodeUnreachable',
  message: `Node ${node} is not ready`,
});

const lostPod = (side: string): Cause => ({ reason: 'PodLost', message: `The pod of the ${side} was lost` });

function findLostPod({ pod, peer: target }: Instance, { peer }: Migration): Cause | undefined {
  if (pod === undefined) return lostPod('source');
  return peer?.state === 'Bound' && !isAlive(target?.pod) ? lostPod('target') : undefined;
}

export function findSlowStart(
  vm: PlacedVm,
  target: Instance | undefined,
  migration: Migration,
  clock: Clock,
): Cause | undefined {
  const { stepError } = vm.status;
  const prefix = `The pod on node ${migration.targetNode}`;
  const step = keepsVolumeClaim(vm) ? 'createVmPod' : 'createVmTarget';
  if (stepError?.step === step && clock.nowMs - Date.parse(stepError.since ?? '') > REFUSAL_GRACE_MS)
    return { reason: POD_REFUSED, message: `${prefix} cannot be created: ${stepError.message}` };
  // Without a copy, the target's time begins once the guest has shut down.
  const waitedMs = keepsVolumeClaim(vm)
    ? clock.nowMs - Date.parse(vm.status.placement.placedAt)
    : msInPhase(migration, clock.nowMs);
  if (waitedMs <= clock.schedulingTimeoutMs) return undefined;
  const pod = target?.pod;
  const problem =
    pod && (findContainerProblem(pod) ?? findMountProblem(vm, migration.peer ?? vm.status.placement, pod, clock.nowMs));
  const detail = pod && (conditionOf(pod, 'PodScheduled')?.message ?? problem?.message);
  return { reason: 'TargetNotReady', message: `${prefix} was not ready in time${detail ? `: ${detail}` : ''}` };
}
