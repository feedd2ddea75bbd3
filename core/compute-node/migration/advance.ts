/**
 * Derives the phase of a migration from what both agents report. The agents decide which side has the disk. The
 * controller only learns that, so no timeout here ever lets a guest run.
 */

import type { Migration, MigrationPhase } from '../../../crds/compute/migration.ts';
import type { Cause } from '../../cause.ts';
import { isTerminating } from '../../pods/predicates.ts';
import { truncateText } from '../../util/truncate.ts';
import { explainAwaitedCd } from '../cdrom.ts';
import { listInClaims } from '../disks/data-disk-kinds.ts';
import { chooseDiskOutcome, keepsDisk } from '../disks/release.ts';
import { OUT_OF_SERVICE_TAINT } from '../names.ts';
import type { Instance, PlacedVm } from '../observation.ts';
import type { TransferState } from '../transfer.ts';
import {
  AGENT_GAVE_UP,
  type Clock,
  countsAsFailure,
  findAbortCause,
  findReportedFailure,
  findWithdrawal,
  isSymptom,
} from './abort.ts';
import { followCordon } from './cordon.ts';
import { followStart } from './disk-only.ts';
import { findLiveBlocker, findMigrationBlocker, findObstacle, type Obstacle } from './eligibility.ts';
import { explainStuckPeer, isAlive, isReceiver, needsReceiver, reportOf, reportsOf } from './peer.ts';
import {
  ABORTED,
  enterPhase,
  hasEnded,
  hasLostDisk,
  hasStaleMemory,
  isCommitted,
  MIGRATION_IN_DOUBT,
  msInPhase,
  RESERVATION_FIELD,
  TRANSFER_PHASES,
} from './record.ts';

const DOUBT_AFTER_MS = 15_000;
const COMMAND_EXPIRY_MS = 3_600_000;
const MAX_MESSAGE_LENGTH = 2048;

const PHASE_OF_SOURCE: Partial<Record<TransferState, MigrationPhase>> = {
  copying: 'Copying',
  switching: 'Switching',
  yielded: 'Yielded',
};

export function advanceMigration(stored: PlacedVm, instance: Instance, clock: Clock): Migration | undefined {
  const current = followStart(stored, instance, clock.nowMs) ?? followCordon(stored, instance, clock.nowMs);
  if (current === undefined || hasEnded(current)) return current;
  const migration = withBoundPeer(current, instance);
  const vm = { ...stored, status: { ...stored.status, migration } };
  return withShortMessage(advance(vm, instance, migration, clock));
}

export const withShortMessage = (migration: Migration): Migration => ({
  ...migration,
  message: migration.message && truncateText(migration.message, MAX_MESSAGE_LENGTH),
});

/** Only a Bound target gets a request, so a Reserved one can be given up without an answer from either agent. */
function withBoundPeer(migration: Migration, { peer: target }: Instance): Migration {
  const { peer } = migration;
  return peer?.state === 'Reserved' && target?.pod?.spec.nodeName !== undefined
    ? { ...migration, peer: { ...peer, state: 'Bound' } }
    : migration;
}

function advance(vm: PlacedVm, instance: Instance, migration: Migration, clock: Clock): Migration {
  const { nowMs } = clock;
  if (migration.phase === 'Pending') return advancePending(vm, instance, migration, nowMs);
  if (migration.phase === 'Accepted') {
    const hasFullPod = !needsReceiver(vm, vm.status.placement) || (isAlive(instance.pod) && !isReceiver(instance.pod));
    const progress = reportOf(vm, instance.peer)?.progress ?? migration.progress;
    const isDone = migration.peer === undefined && (hasFullPod || isTerminating(vm));
    const accepted = { ...withCause(migration, explainStuckPeer(vm, instance)), progress };
    return isDone ? enterPhase(accepted, 'Completed', nowMs) : accepted;
  }
  if (migration.phase !== 'Refused') return advanceTransfer(vm, instance, migration, clock);
  const refused = withBestCause(vm, instance, migration);
  return migration.peer === undefined && !awaitsRollBack(vm, instance) ? fail(refused, instance, nowMs) : refused;
}

function withBestCause(vm: PlacedVm, source: Instance, migration: Migration): Migration {
  // This reason decides whether the guest may resume.
  const isDiskLost = hasLostDisk(migration, reportsOf(vm, source));
  const cause = isSymptom(migration) || isDiskLost ? findReportedFailure(vm, source) : undefined;
  return cause === undefined || cause === AGENT_GAVE_UP ? migration : withCause(migration, cause);
}

/** True until the source has confirmed that its disk has its name back. */
export function awaitsRollBack(vm: PlacedVm, instance: Instance): boolean {
  if (reportOf(vm, instance)?.state === 'rolledBack') return false;
  return !isTerminating(vm) || (keepsDisk(chooseDiskOutcome(vm, instance)) && isAlive(instance.pod));
}

export function fail(migration: Migration, { isCordoned }: Pick<Instance, 'isCordoned'>, nowMs: number): Migration {
  const failures = isCordoned && countsAsFailure(migration) ? (migration.failures ?? 0) + 1 : migration.failures;
  return { ...enterPhase(migration, 'Failed', nowMs), failures, [RESERVATION_FIELD]: undefined };
}

function advancePending(vm: PlacedVm, instance: Instance, migration: Migration, nowMs: number): Migration {
  const obstacle = findObstacle(vm, instance);
  const mustStayUp = obstacle === undefined && instance.agent?.state === 'running' && migration.strategy === 'Live';
  const liveBlocker = mustStayUp ? findLiveBlocker(vm, instance) : undefined;
  const end =
    findWithdrawal(vm, instance, migration) ??
    findMigrationBlocker(vm) ??
    liveBlocker ??
    (migration.cause === 'Command' ? findEndOfWait(migration, obstacle, nowMs) : undefined);
  // A guest that cannot move live has tried nothing, so a later drain keeps all its attempts.
  if (end !== undefined) return fail(withCause(migration, end), end === liveBlocker ? {} : instance, nowMs);
  // Any step that keeps failing comes before the placement of the target.
  const { stepError, placement } = vm.status;
  return { ...withCause(migration, obstacle ?? stepError), sourceNode: placement.node };
}

/** A drain waits, but a user would not expect a command to take effect hours later. */
function findEndOfWait(migration: Migration, obstacle: Obstacle | undefined, nowMs: number): Cause | undefined {
  if (obstacle?.isLasting) return obstacle;
  if (msInPhase(migration, nowMs) <= COMMAND_EXPIRY_MS) return undefined;
  return {
    reason: 'Expired',
    message: `The migration did not begin within an hour. ${migration.message ?? ''}`.trim(),
  };
}

export const withCause = (migration: Migration, cause: Cause | undefined): Migration => ({
  ...migration,
  reason: cause?.reason,
  message: cause?.message,
});

export const isAccepted = (vm: PlacedVm, source: Instance): boolean =>
  isCommitted(vm.status.migration ?? {}, reportsOf(vm, source));

function advanceTransfer(vm: PlacedVm, source: Instance, before: Migration, clock: Clock): Migration {
  const { nowMs } = clock;
  // The VM is being deleted, and its pods went before the migration was decided.
  if (before.peer === undefined) return fail(before, source, nowMs);
  const report = reportOf(vm, source);
  // The status is stored before any relay, so the source cannot copy to a target whose key is not recorded.
  const targetKey = before.targetKey ?? reportOf(vm, source.peer)?.targetKey;
  let migration: Migration = { ...before, targetKey, progress: report?.progress ?? before.progress };
  if (migration.phase === 'Preparing') migration = withCause(migration, explainAwaitedCd(source.peer));
  if (isAccepted(vm, source)) return reachPhase(migration, 'Yielded', nowMs);
  migration = reachPhase(migration, report && PHASE_OF_SOURCE[report.state], nowMs);
  const cause = migration.phase === 'Aborting' ? undefined : findAbortCause(vm, source, migration, clock);
  if (cause !== undefined) migration = enterPhase(withCause(migration, cause), 'Aborting', nowMs);
  if (migration.phase === 'Aborting' && isRefused(vm, source, migration)) {
    const wasInDoubt = migration.reason === MIGRATION_IN_DOUBT;
    const refused = wasInDoubt
      ? withCause(migration, explainEndOfDoubt(vm, source, migration))
      : withBestCause(vm, source, migration);
    return enterPhase(refused, 'Refused', nowMs);
  }
  const isInDoubt =
    before.reason === MIGRATION_IN_DOUBT ||
    (report?.state === 'yielded' && msInPhase(migration, nowMs) > DOUBT_AFTER_MS);
  return isInDoubt ? withCause(migration, explainDoubt(migration)) : migration;
}

/** An agent reports only its latest state, and the last ones take milliseconds. */
function reachPhase(migration: Migration, phase: MigrationPhase | undefined, nowMs: number): Migration {
  if (phase === undefined || migration.phase === 'Aborting') return migration;
  const passed = TRANSFER_PHASES.slice(TRANSFER_PHASES.indexOf(migration.phase), TRANSFER_PHASES.indexOf(phase) + 1);
  return passed.reduce((result, each) => enterPhase(result, each, nowMs), migration);
}

/** True if the target can never run the guest. A fenced node that returns must not find the target's pod. */
function isRefused(vm: PlacedVm, source: Instance, { peer, isForced }: Migration): boolean {
  const target = source.peer;
  if (peer?.state === 'Reserved' || (isForced && target?.isFenced && target.pod === undefined)) return true;
  return reportOf(vm, source)?.state === 'rolledBack' || reportOf(vm, target)?.state === 'refused';
}

const explainDoubt = ({ targetNode }: Migration): Cause => ({
  reason: MIGRATION_IN_DOUBT,
  message: `The source has handed the disk over, and stays off until node ${targetNode} answers. If that node is lost, power it off, give it the taint ${OUT_OF_SERVICE_TAINT}, and run holdfast vm migrate --abort --force`,
});

function explainEndOfDoubt(vm: PlacedVm, source: Instance, migration: Migration): Cause {
  const { isForced, targetNode } = migration;
  const reboot = hasStaleMemory(migration, listInClaims(vm.status.placement.machine).length > 0)
    ? '. The guest boots again, because it may have written to its data disks there'
    : '';
  const forced = { reason: ABORTED, message: `The disk was taken back from node ${targetNode} by force${reboot}` };
  return isForced ? forced : (findReportedFailure(vm, source) ?? AGENT_GAVE_UP);
}
