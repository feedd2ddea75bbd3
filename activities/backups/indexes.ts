/** Finds backups in the cache. */
import { lockOf } from '../../core/restic/claim-lock.ts';
import { isQueued, type ObservedRepository } from '../../core/restic/queue.ts';
import type { ComputeNodeBackup } from '../../crds/compute/compute-node-backup.ts';
import type { ObjectRef } from '../../kubernetes/resource-types.ts';
import type { BackupPorts } from './ports.ts';

type Cache = Pick<BackupPorts, 'backups'>;

const keysOf = (name: string | undefined): string[] => (name === undefined ? [] : [name]);

export const BACKUP_INDEXES = {
  repository: ({ spec }: ComputeNodeBackup): string[] => keysOf(spec.repository),
  running: ({ spec, status }: ComputeNodeBackup): string[] =>
    status?.transfer === undefined ? [] : keysOf(spec.repository),
  queued: (backup: ComputeNodeBackup): string[] => (isQueued(backup) ? keysOf(backup.spec.repository) : []),
  locks: (backup: ComputeNodeBackup): string[] => (lockOf(backup) ? [''] : []),
  claim: ({ spec }: ComputeNodeBackup): string[] => keysOf(spec.claim),
  source: ({ spec }: ComputeNodeBackup): string[] => keysOf(spec.computeNode),
  computeNode: ({ spec, status }: ComputeNodeBackup): string[] =>
    keysOf(status?.completedAt === undefined ? spec.computeNode : status.transfer?.computeNode),
};

export const listBackupsIn = ({ backups }: Cache, repository: ObjectRef): readonly ComputeNodeBackup[] =>
  backups.in(repository.namespace).byIndex('repository', repository.name);

export function listTurns({ backups }: Cache, repository: ObjectRef): Pick<ObservedRepository, 'running' | 'queued'> {
  const own = backups.in(repository.namespace);
  return { running: own.byIndex('running', repository.name), queued: own.byIndex('queued', repository.name) };
}

export const listBackupsOfClaim = ({ backups }: Cache, claim: ObjectRef): readonly ComputeNodeBackup[] =>
  backups.in(claim.namespace).byIndex('claim', claim.name);

export const listLocks = (backups: Cache['backups'], namespace: string | undefined): readonly ComputeNodeBackup[] =>
  backups.in(namespace).byIndex('locks', '');
