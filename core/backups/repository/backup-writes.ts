/**
 * The writes that make the ComputeNodeBackups match a listing. They are derived from the current objects until none is left,
 * so a crash between two of them does no harm.
 */

import { COMPUTE_API_VERSION, COMPUTE_NODE_BACKUP } from '../../../crds/api.ts';
import type { BackupSnapshotStatus } from '../../../crds/compute/backup-snapshot.ts';
import type { RepositoryStatus } from '../../../crds/compute/compute-backup-repository.ts';
import type { BackupStatus, ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import { isTerminating } from '../../pods/predicates.ts';
import { isBeingForgotten, SCHEDULE_LABEL, toCompletedStatus } from '../../restic/listed.ts';
import type { ListedSnapshot, Listing } from '../../restic/protocol.ts';
import { snapshotHost, subjectOf } from '../../restic/record.ts';
import { shortId } from './names.ts';
import { isUnfinished, type Repository, type RepositoryObservation, snapshotIdOf } from './observation.ts';
import { inferExpiredElsewhere, inferForgotten, listForeign, withoutForeign } from './removal.ts';

type Problem = BackupSnapshotStatus['problem'];

export type BackupWrite =
  | { kind: 'delete'; backup: ComputeNodeBackup }
  | { kind: 'setProblem'; backup: ComputeNodeBackup; problem: Problem }
  | { kind: 'complete'; backup: ComputeNodeBackup; status: BackupStatus }
  | { kind: 'create'; snapshot: ListedSnapshot; status: BackupStatus };

const MAX_NAME_LENGTH = 63;

export function listBackupWrites(
  repository: Repository,
  observation: RepositoryObservation,
  listing: Listing,
): BackupWrite[] {
  return [...listChanges(repository, observation, listing), ...listAdditions(repository, observation, listing)];
}

function listForgotten(repository: Repository, observation: RepositoryObservation, listing: Listing): string[] {
  const { spec, status } = repository;
  const expiredElsewhere = inferExpiredElsewhere(observation, listing);
  if (spec.readOnly) return expiredElsewhere;
  const foreign = listForeign(repository, observation);
  const forgotten = [...listing.forgotten, ...expiredElsewhere.filter((id) => foreign.has(id))];
  const wasInterrupted = status.task?.retentionHash !== undefined && listing.maintenanceError !== undefined;
  if (!status.hasUnreportedRetention && !wasInterrupted) return forgotten;
  return [...forgotten, ...inferForgotten(withoutForeign(repository, observation), new Set(listing.missing))];
}

/** Short IDs. The repository remembers them, so that a damaged backup does not return as good after its object is deleted. */
export const listDamaged = (status: RepositoryStatus, listing: Listing): string[] =>
  listing.damaged?.map(shortId) ?? status.damaged ?? [];

function listChanges(repository: Repository, observation: RepositoryObservation, listing: Listing): BackupWrite[] {
  const { spec, status } = repository;
  const forgotten = new Set(listForgotten(repository, observation, listing));
  // A later page may have the snapshot that has replaced a missing one.
  const missing = new Set(spec.readOnly && listing.hasMore ? [] : listing.missing);
  const added = new Set(listing.added.map(({ id }) => id));
  const damaged = new Set(listDamaged(status, listing));
  // Damage that a restore has found since the verification began may be newer than its result.
  const checked = new Set(listing.damaged === undefined ? [] : status.task?.suspects);
  const problemOf = ({ id, problem }: BackupSnapshotStatus): Problem => {
    if (missing.has(id) || (problem === 'SnapshotMissing' && !added.has(id))) return 'SnapshotMissing';
    return damaged.has(shortId(id)) || (problem === 'Damaged' && !checked.has(shortId(id))) ? 'Damaged' : undefined;
  };
  return observation.backups.flatMap((backup): BackupWrite | [] => {
    if (isTerminating(backup)) return [];
    if (forgotten.has(snapshotIdOf(backup) ?? '')) return { kind: 'delete', backup };
    const snapshot = backup.status?.snapshot;
    // The next `Prune` reports such a snapshot as forgotten.
    if (snapshot === undefined || (isBeingForgotten(backup) && missing.has(snapshot.id))) return [];
    const problem = problemOf(snapshot);
    return problem === snapshot.problem ? [] : { kind: 'setProblem', backup, problem };
  });
}

function listAdditions(repository: Repository, observation: RepositoryObservation, listing: Listing): BackupWrite[] {
  const { backups } = observation;
  const owners = Map.groupBy(backups, snapshotIdOf);
  const attempts = new Set(backups.map(({ status }) => status?.transfer?.id));
  const waiting = new Set(backups.filter((backup) => awaitsSnapshot(repository, observation, backup)));
  const damaged = new Set(listDamaged(repository.status, listing));
  const isForeign = ({ record }: ListedSnapshot): boolean =>
    subjectOf(record).namespace !== repository.metadata.namespace;
  // Of the snapshots with one recorded name, the first gets that name.
  const sorted = listing.added.toSorted(
    (a, b) =>
      Number(isForeign(a)) - Number(isForeign(b)) || Date.parse(b.record.takenAt) - Date.parse(a.record.takenAt),
  );
  return sorted.flatMap((snapshot): BackupWrite | BackupWrite[] => {
    const { id, record } = snapshot;
    const status = toCompletedStatus(snapshot);
    if (status.snapshot !== undefined && damaged.has(shortId(id))) status.snapshot.problem = 'Damaged';
    const existing = owners.get(id)?.filter((backup) => waiting.has(backup));
    if (existing !== undefined) return existing.map((backup) => ({ kind: 'complete', backup, status }));
    // The backup's own workflow is about to store this snapshot.
    if (attempts.has(record.attempt)) return [];
    const backup = [...waiting].find(
      ({ metadata, spec }) =>
        spec.snapshot === undefined &&
        metadata.name === record.backup &&
        spec.computeNode === subjectOf(record).name &&
        'vm' in record,
    );
    if (backup === undefined || isForeign(snapshot) || hasNewerNamesake(backups, snapshot))
      return { kind: 'create', snapshot, status };
    waiting.delete(backup);
    return { kind: 'complete', backup, status };
  });
}

/**
 * True if a listing may give the object its snapshot. One that asks for a backup can also be a manifest that was applied
 * again after the loss of the cluster.
 */
export function awaitsSnapshot(
  repository: Repository,
  observation: RepositoryObservation,
  backup: ComputeNodeBackup,
): boolean {
  const { snapshot, transfer, startedAt } = backup.status ?? {};
  if (backup.spec.snapshot !== undefined) return snapshot === undefined && !isTerminating(backup);
  if (!isUnfinished(backup) || backup.spec.claim !== undefined || transfer !== undefined || startedAt !== undefined)
    return false;
  const vm = observation.vms.find(({ metadata }) => metadata.name === backup.spec.computeNode);
  // A VM that has booted has data that no earlier snapshot holds.
  return vm === undefined || (repository.status.listedAt === undefined && !vm.status?.bootCount);
}

const hasNewerNamesake = (backups: readonly ComputeNodeBackup[], { record }: ListedSnapshot): boolean =>
  backups.some(
    ({ metadata, status: { snapshot } = {} }) =>
      snapshot !== undefined &&
      snapshotHost(subjectOf(snapshot)) === snapshotHost(subjectOf(record)) &&
      listNames(record.backup, snapshot.id).includes(metadata.name) &&
      Date.parse(snapshot.takenAt) > Date.parse(record.takenAt),
  );

/** The names for the object of a snapshot, best first. */
export function listNames(recorded: string, id: string): string[] {
  const withId = (digits: number): string =>
    `${recorded.slice(0, MAX_NAME_LENGTH - digits - 1).replace(/[-.]+$/, '')}-${id.slice(0, digits)}`;
  return [recorded, ...[8, 12, 16, 32].map(withId)];
}

/** It has no owner reference, so it stays if the repository is deleted. */
export const renderBackup = (
  { metadata }: Repository,
  { id, record }: ListedSnapshot,
  name: string,
): ComputeNodeBackup => ({
  apiVersion: COMPUTE_API_VERSION,
  kind: COMPUTE_NODE_BACKUP.kind,
  metadata: {
    namespace: metadata.namespace,
    name,
    labels: record.schedule === undefined ? undefined : { [SCHEDULE_LABEL]: record.schedule },
  },
  spec: {
    ...('vm' in record ? { computeNode: record.vm.name } : { claim: record.world.name }),
    repository: metadata.name,
    snapshot: id,
  },
});
