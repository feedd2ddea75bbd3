/** The backups of one repository take turns with each other, and with its maintenance. */
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import type { Cause } from '../../cause.ts';
import { compareAge, isOpen, type ObservedRepository } from './observation.ts';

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
