/** The backups of one repository take turns with each other, and with its maintenance. */

import type { ComputeBackupRepository } from '../../crds/compute/compute-backup-repository.ts';
import type { BackupStatus, ComputeNodeBackup } from '../../crds/compute/compute-node-backup.ts';
import type { Cause } from '../cause.ts';
import type { Backup, BackupSummary } from './backup.ts';
import { type BackupPlanOptions, compareAge, fail, isOpen } from './backup.ts';

export interface ObservedRepository {
  object: ComputeBackupRepository | undefined;
  /** False if `object` comes from a cache that has not synced. */
  isKnown: boolean;
  /** Its backups that have a transfer, and those that wait only for the repository. */
  running: readonly ComputeNodeBackup[];
  queued: readonly ComputeNodeBackup[];
}

export const MAX_RUNNING_BACKUPS = 4;

const TURN_REASONS = new Set(['WaitingForTurn', 'WaitingForMaintenance', 'WaitingForCopy']);

/** Such a wait ends by itself, so it has no time limit. */
export const isWaitingForTurn = ({ reason }: Cause): boolean => TURN_REASONS.has(reason);

const QUEUED_REASONS = new Set([
  undefined,
  'WaitingForController',
  'WaitingForTurn',
  'WaitingForMaintenance',
  'RepositoryNotFound',
  'RepositoryReadOnly',
  'RepositoryNotListed',
]);

/** A backup that waits for its own VM holds up no other. */
export const isQueued = (backup: ComputeNodeBackup): boolean =>
  isOpen(backup) && backup.status?.transfer === undefined && QUEUED_REASONS.has(backup.status?.reason);

export const repositoryCause = ({ spec }: ComputeNodeBackup, reason: string, text: string): Cause => ({
  reason,
  message: `spec.repository: ComputeBackupRepository ${spec.repository} ${text}`,
});

export const repositoryNotFound = (backup: ComputeNodeBackup): Cause =>
  repositoryCause(backup, 'RepositoryNotFound', 'does not exist');

/** A failed listing is no obstacle, because the bucket may be back. The first one finds a backup that exists already. */
export function findRepositoryObstacle(backup: ComputeNodeBackup, repository: ObservedRepository): Cause | undefined {
  if (repository.object === undefined) return repositoryNotFound(backup);
  const { spec, status } = repository.object;
  if (spec.readOnly) return repositoryCause(backup, 'RepositoryReadOnly', 'has spec.readOnly');
  if (status?.listedAt === undefined) {
    const problem = status?.phase === 'Failed' ? ` (${status.reason})` : '';
    return repositoryCause(backup, 'RepositoryNotListed', `has never been listed${problem}. See its status`);
  }
  if (status.task?.isExclusive) return repositoryCause(backup, 'WaitingForMaintenance', 'is locked for maintenance');
  // Its server is down meanwhile.
  if (backup.spec.stop ?? backup.spec.atStop?.when === 'After') return undefined;
  if (hasTurn(backup, repository)) return undefined;
  return repositoryCause(backup, 'WaitingForTurn', `takes at most ${MAX_RUNNING_BACKUPS} backups at a time`);
}

/** A backup asks again once its transfer is stored, and then sees every other that took a turn at the same time. */
function hasTurn(backup: ComputeNodeBackup, { running, queued }: ObservedRepository): boolean {
  let ahead = running.filter(({ metadata }) => metadata.name !== backup.metadata.name).length;
  for (const other of backup.status?.transfer === undefined ? queued : []) {
    if (ahead >= MAX_RUNNING_BACKUPS) break;
    if (compareAge(other, backup) < 0) ahead += 1;
  }
  return ahead < MAX_RUNNING_BACKUPS;
}

/** Nobody watches a scheduled backup, and only a failure reaches the Notifiers. */
const MAX_BLOCKED_MS = 3_600_000;

export function block(status: BackupStatus, cause: Cause, { nowMs }: BackupPlanOptions): BackupStatus {
  const { reason, message } = cause;
  if (isWaitingForTurn(cause)) return { ...status, reason, message, blockedSince: undefined };
  const { blockedSince = new Date(nowMs).toISOString() } = status;
  if (nowMs - Date.parse(blockedSince) < MAX_BLOCKED_MS) return { ...status, reason, message, blockedSince };
  return fail(status, { reason, message: `The backup was blocked for an hour. ${message}` });
}

/** No message quotes the repository's, because each change of that would rewrite all its backups. */
export function summarizeUpload(backup: Backup, { object, isKnown }: ObservedRepository): BackupSummary {
  const { phase = 'Pending', reason, message, snapshot } = backup.status;
  if (snapshot?.problem !== undefined) {
    const problem = snapshot.problem === 'Damaged' ? 'has damaged data in' : 'no longer has';
    return { phase: 'Lost', ...repositoryCause(backup, snapshot.problem, `${problem} snapshot ${snapshot.id}`) };
  }
  if (!isKnown || (snapshot ?? backup.spec.snapshot) === undefined) return { phase, reason, message };
  if (object === undefined) return { phase: snapshot ? 'Unknown' : 'Pending', ...repositoryNotFound(backup) };
  if (snapshot === undefined)
    return { phase: 'Pending', ...repositoryCause(backup, 'WaitingForListing', 'has not listed spec.snapshot') };
  // A repository that was created again has yet to show that it can be read.
  const isUnread = phase === 'Unknown' ? object.status?.phase !== 'Ready' : object.status?.phase === 'Failed';
  if (!isUnread) return { phase: 'Completed' };
  return { phase: 'Unknown', ...repositoryCause(backup, 'RepositoryNotReady', 'is not ready. See its status') };
}
