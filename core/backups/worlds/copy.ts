/**
 * Follows the restic pods of one ComputeNodeBackup: that of its backup, and then that of its restore. Each attempt is stored
 * in `status.transfer` before its pod exists.
 */
import type { BackupStatus, BackupTransfer } from '../../../crds/compute/compute-node-backup.ts';
import type { Cause } from '../../cause.ts';
import { isActive, isTerminating } from '../../pods/predicates.ts';
import {
  type Backup,
  type BackupPlanOptions,
  ENDED,
  fail,
  isOpen,
  isRestoreOpen,
  NO_CAUSE,
} from '../../restic/backup.ts';
import { lockOf } from '../../restic/claim-lock.ts';
import { toCompletedStatus } from '../../restic/listed.ts';
import { BACKUP_FINALIZER } from '../../restic/names.ts';
import { outcomeOf } from '../../restic/outcome.ts';
import { taskIdOf } from '../../restic/pod.ts';
import type { ResticReport } from '../../restic/protocol.ts';
import { block, isWaitingForTurn } from '../../restic/queue.ts';
import { beginHold, findHeldPod, listHookedServers } from './hold.ts';
import { needsLock, type Site, type WorldObservation } from './observation.ts';
import {
  findClaimProblem,
  findHalfRestore,
  findSourceProblem,
  findSuccessor,
  findTurnObstacle,
  findWriterWait,
} from './obstacles.ts';
import { isServer, processOf, recordServer } from './servers.ts';

type Observed = WorldObservation & { site: Site };

const MAX_RESTARTS = 3;
/** How long a locked world waits for a step that fails. A new lock takes a moment to reach each API server. */
const REFUSED_MS = 10_000;
/** `holdfast restore` creates a missing claim only after its lock. */
const NEW_CLAIM_MS = 60_000;
const SHORT_WAITS = new Set(['WaitingForServer', 'WaitingForClaim', 'ClaimInUse']);
/** A drain or a lost node has ended the pod. */
const INTERRUPTIONS = new Set(['PodLost', 'Interrupted', 'NodeUnreachable']);

export const needsFinalizer = ({ spec }: Backup): boolean => (spec.hooks ?? spec.stop) !== undefined;

export function consistencyOf({ spec, status: { hold } }: Backup, site: Site): 'Stopped' | 'Held' | 'Running' {
  if (site.writers.length === 0) return 'Stopped';
  const pod = hold?.stage === 'Held' && spec.hooks?.before && findHeldPod(hold, site);
  // Many games save when they stop, even if their saving is off.
  return pod && isActive(pod) && processOf(pod, spec.claim ?? '') === hold.process ? 'Held' : 'Running';
}

export function advanceCopy(backup: Backup, observation: WorldObservation, options: BackupPlanOptions): BackupStatus {
  const { status } = backup;
  if (isTerminating(backup) && !backup.spec.snapshot && (isOpenDespiteDeletion(backup) || isRestoreOpen(backup)))
    return giveUp(backup, { reason: 'Deleted', message: 'The ComputeNodeBackup was deleted' });
  if (!isOpen(backup) && !isRestoreOpen(backup)) return { ...status, ...ENDED };
  const end = findEnd(backup, observation, options);
  if (end !== undefined) return giveUp(backup, end);
  const { site } = observation;
  if (site === undefined) return wait(backup, findTurnObstacle(backup, observation), options);
  const observed = { ...observation, site };
  const { transfer } = status;
  return transfer === undefined ? begin(backup, observed, options) : follow(backup, transfer, observed, options);
}

const isOpenDespiteDeletion = (backup: Backup): boolean =>
  isOpen({ ...backup, metadata: { ...backup.metadata, deletionTimestamp: undefined } });

function findEnd(backup: Backup, observation: WorldObservation, { nowMs }: BackupPlanOptions): Cause | undefined {
  const { spec, status } = backup;
  if (needsLock(backup) && lockOf(backup) !== 'all')
    return spec.atStop
      ? {
          reason: 'NotInTime',
          message: `The server could not wait any longer. ${status.message ?? 'Holdfast was busy'}`,
        }
      : { reason: 'Unlocked', message: 'The claim is not locked' };
  if (spec.stop && status.conditions === undefined && nowMs > Date.parse(spec.stop.notAfter))
    return { reason: 'Expired', message: 'spec.stop.notAfter has passed, so nothing was done' };
  const { stepError, transfer } = status;
  const isOwnStep = stepError?.step === 'stopWorldServers' || stepError?.step === 'createWorldPod';
  if (needsLock(backup) && isOwnStep && nowMs - Date.parse(stepError.since ?? '') > REFUSED_MS)
    return { reason: stepError.reason, message: stepError.message };
  return transfer === undefined ? findSourceProblem(backup, observation) : undefined;
}

/** A restore does not go on without the backup that would undo it. */
function giveUp(backup: Backup, cause: Cause): BackupStatus {
  const status = isOpenDespiteDeletion(backup) ? fail(backup.status, cause) : { ...backup.status, ...ENDED };
  return isRestoreOpen(backup) ? { ...status, restore: { ...status.restore, phase: 'Failed', ...cause } } : status;
}

/** A locked world is down, so it waits only for what ends by itself. */
function wait(backup: Backup, cause: Cause | undefined, options: BackupPlanOptions): BackupStatus {
  const status = { ...backup.status, ...ENDED, blockedSince: backup.status.blockedSince };
  if (cause === undefined) return status;
  const endsByItself = isWaitingForTurn(cause) || SHORT_WAITS.has(cause.reason);
  if (needsLock(backup) && !endsByItself) return giveUp(backup, cause);
  if (!isOpen(backup)) return { ...status, restore: { ...status.restore, phase: 'Pending', ...cause } };
  return needsLock(backup)
    ? { ...status, phase: 'Pending', ...cause }
    : block({ ...status, phase: 'Pending' }, cause, options);
}

function begin(initial: Backup, observation: Observed, options: BackupPlanOptions): BackupStatus {
  const { site, source } = observation;
  const backup = { ...initial, status: noteServer(initial, site) };
  const { metadata, spec, status } = backup;
  const problem = findClaimProblem(backup, site) ?? findSuccessor(backup, site);
  const ageMs = options.nowMs - Date.parse(metadata.creationTimestamp ?? '');
  if (spec.restore && site.claim === undefined && ageMs < NEW_CLAIM_MS)
    return wait(
      backup,
      { reason: 'WaitingForClaim', message: `Waiting for the claim ${spec.claim} to be created` },
      options,
    );
  if (problem !== undefined)
    return problem.reason === 'ClaimInUse' ? giveUp(backup, problem) : wait(backup, problem, options);
  const halfRestore = findHalfRestore(observation);
  // A pod that exists already may still bind the claim, and write to it.
  const isEmpty = !site.claim?.spec?.volumeName && site.writers.length === 0;
  if (isOpen(backup) && spec.restore && (spec.restore.skipBackup || halfRestore || isEmpty))
    return begin({ ...backup, status: { ...status, ...NO_CAUSE, phase: 'Skipped' } }, observation, options);
  if (isOpen(backup) && halfRestore) return giveUp(backup, halfRestore);
  const obstacle = findObstacle(backup, observation) ?? findEarlierAttempt(backup, site);
  if (obstacle !== undefined) return wait(backup, obstacle, options);
  if (needsFinalizer(backup) && !metadata.finalizers?.includes(BACKUP_FINALIZER)) return status;
  const since = new Date(options.nowMs).toISOString();
  const transfer: BackupTransfer = { id: options.newId, stage: 'Creating', since };
  if (isOpen(backup)) return { ...status, ...NO_CAUSE, blockedSince: undefined, startedAt: since, transfer };
  const snapshot = source?.backup?.status?.snapshot?.id;
  return { ...status, transfer, restore: { phase: 'Restoring', snapshot, startedAt: since } };
}

/** With `spec.stop`, the server is gone by the time of the copy. */
function noteServer({ spec, status }: Backup, { writers }: Site): BackupStatus {
  const pod = writers.find(isServer) ?? (spec.stop ? undefined : writers[0]);
  const seen = pod && recordServer(pod, spec.claim ?? '');
  return { ...status, server: spec.atStop?.server ?? seen ?? (spec.stop && status.server) };
}

function findObstacle(backup: Backup, observation: Observed): Cause | undefined {
  const turn = findTurnObstacle(backup, observation);
  if (turn !== undefined && (!isWaitingForTurn(turn) || turn.reason === 'WaitingForMaintenance')) return turn;
  return (backup.spec.stop && findWriterWait(observation.site)) ?? turn;
}

function findEarlierAttempt({ status: { hold } }: Backup, { restic }: Site): Cause | undefined {
  if (hold !== undefined)
    return { reason: 'WaitingForHook', message: 'The hook of the last attempt has not succeeded' };
  const { pod, isNodeDown } = restic ?? {};
  if (pod === undefined) return undefined;
  return isNodeDown
    ? {
        reason: 'ClaimInUse',
        message: `Pod ${pod.metadata.name} may still use the claim on node ${pod.spec.nodeName}, which is not ready`,
      }
    : { reason: 'WaitingForCopy', message: `Waiting until pod ${pod.metadata.name} is gone` };
}

function follow(
  backup: Backup,
  transfer: BackupTransfer,
  observation: Observed,
  options: BackupPlanOptions,
): BackupStatus {
  const { site } = observation;
  const { status } = backup;
  const task = site.restic && taskIdOf(site.restic.pod) === transfer.id ? outcomeOf(site.restic, options) : undefined;
  if (task === undefined && transfer.stage === 'Creating') return prepare(backup, transfer, observation, options);
  if (transfer.stage !== 'Sent' && !keepsConsistency(backup, site))
    return restart(
      backup,
      { reason: 'ServerChanged', message: 'A server started or stopped during the copy' },
      options,
    );
  if (task?.kind === 'succeeded') return complete(backup, task.report, options);
  if (task === undefined) return restart(backup, { reason: 'PodLost', message: 'The restic pod was deleted' }, options);
  if ('cause' in task) {
    if (task.kind === 'starting') return isOpen(backup) ? { ...status, ...task.cause } : status;
    if (INTERRUPTIONS.has(task.cause.reason)) return restart(backup, task.cause, options);
    const damageFoundAt = site.restic?.report?.hasMetDamage ? new Date(options.nowMs).toISOString() : undefined;
    return giveUp({ ...backup, status: { ...status, damageFoundAt } }, task.cause);
  }
  const { state, progress } = task.report;
  if (!isOpen(backup)) return { ...status, progress, transfer: { ...transfer, stage: 'Copying' } };
  const stage = state === 'running' ? 'Sent' : 'Copying';
  return { ...status, ...NO_CAUSE, phase: 'Copying', progress, transfer: { ...transfer, stage } };
}

const keepsConsistency = (backup: Backup, site: Site): boolean =>
  isOpen(backup)
    ? backup.status.consistency === 'Running' || backup.status.consistency === consistencyOf(backup, site)
    : site.writers.length === 0;

/** This observation has every maintenance and backup that began before the transfer was stored. */
function prepare(
  backup: Backup,
  transfer: BackupTransfer,
  observation: Observed,
  options: BackupPlanOptions,
): BackupStatus {
  const { site } = observation;
  const { status } = backup;
  const obstacle = findClaimProblem(backup, site) ?? findSuccessor(backup, site) ?? findObstacle(backup, observation);
  if (obstacle !== undefined) return wait(backup, obstacle, options);
  const { stepError } = status;
  if (stepError?.step === 'createWorldPod') {
    const cause = { reason: stepError.reason, message: stepError.message };
    // A game must not stay held meanwhile.
    const isLate = status.hold !== undefined || options.nowMs - Date.parse(transfer.since) > options.timeoutMs;
    return isLate ? giveUp(backup, cause) : { ...status, ...(isOpen(backup) && cause) };
  }
  if (!isOpen(backup)) return status;
  const [server, second] = listHookedServers(backup, site);
  if (second !== undefined)
    return giveUp(backup, { reason: 'SeveralServers', message: 'spec.hooks: more than one server runs on the claim' });
  // The `after` of an earlier backup is being repeated, and could end a new hold at any time.
  const mayHold = server && isActive(server) && !observation.siblings.some((each) => each.status?.hold);
  const hold = status.hold ?? (mayHold ? beginHold(backup, server) : undefined);
  const held = { ...backup, status: { ...status, hold } };
  return { ...held.status, consistency: consistencyOf(held, site) };
}

function restart(backup: Backup, cause: Cause, options: BackupPlanOptions): BackupStatus {
  const count = (backup.status.restarts?.count ?? 0) + 1;
  if (count > MAX_RESTARTS) return giveUp(backup, cause);
  const restarts = { count, at: new Date(options.nowMs).toISOString(), ...cause };
  return { ...backup.status, ...ENDED, restarts, ...(isOpen(backup) && { phase: 'Pending', ...cause }) };
}

function complete(backup: Backup, { snapshot }: ResticReport, options: BackupPlanOptions): BackupStatus {
  const { status } = backup;
  const now = new Date(options.nowMs).toISOString();
  if (!isOpen(backup))
    return { ...status, ...ENDED, restore: { ...status.restore, phase: 'Completed', completedAt: now } };
  if (snapshot === undefined || snapshot.record.attempt !== status.transfer?.id || !('world' in snapshot.record))
    return giveUp(backup, {
      reason: 'SnapshotIncomplete',
      message: 'The restic pod has reported no snapshot of this backup',
    });
  return { ...status, ...ENDED, ...NO_CAUSE, ...toCompletedStatus(snapshot, now) };
}
