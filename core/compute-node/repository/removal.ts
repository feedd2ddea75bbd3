/** Which snapshots a `Prune` removes, and which it must keep. */
import type { BackupSnapshotStatus } from '../../../crds/compute/backup-snapshot.ts';
import type { ComputeBackupSchedule } from '../../../crds/compute/compute-backup-schedule.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import { isTerminating } from '../../pods/predicates.ts';
import { canonicalJson } from '../../util/canonical-json.ts';
import { shortHash } from '../../util/hash.ts';
import { isBeingForgotten, isGoodBackup, SCHEDULE_LABEL } from '../restic/listed.ts';
import type { Maintenance } from '../restic/protocol.ts';
import { type RepositoryObservation, snapshotIdOf } from './observation.ts';

const snapshotsOf = (backups: readonly ComputeNodeBackup[]): BackupSnapshotStatus[] =>
  backups.flatMap(({ status }) => status?.snapshot ?? []);

const vmKeyOf = ({ vm }: BackupSnapshotStatus): string => `${vm.namespace}/${vm.name}/${vm.uuid}`;

function indexNewest(snapshots: readonly BackupSnapshotStatus[]): Map<string, BackupSnapshotStatus> {
  const sorted = snapshots.toSorted(
    (a, b) => Date.parse(a.takenAt) - Date.parse(b.takenAt) || a.id.localeCompare(b.id),
  );
  return new Map(sorted.map((snapshot) => [vmKeyOf(snapshot), snapshot]));
}

const listNewestGood = (backups: readonly ComputeNodeBackup[]): string[] =>
  [...indexNewest(snapshotsOf(backups.filter(isGoodBackup))).values()].map(({ id }) => id).sort();

const listBeingRestored = ({ vms }: RepositoryObservation): string[] =>
  vms.flatMap(({ status: { restore } = {} }) => (restore && restore.completedAt === undefined ? restore.snapshot : []));

const backupsOf = ({ backups }: RepositoryObservation, schedule: string): ComputeNodeBackup[] =>
  backups.filter(({ metadata }) => metadata.labels?.[SCHEDULE_LABEL] === schedule);

export function listToForget(observation: RepositoryObservation): string[] {
  const inUse = listBeingRestored(observation);
  const asked = snapshotsOf(observation.backups.filter((each) => isBeingForgotten(each) && !isTerminating(each)));
  return [...new Set(asked.map(({ id }) => id))].filter((id) => !inUse.includes(id)).sort();
}

/** Undefined if there is nothing to forget. */
export function hashForgetRequests(observation: RepositoryObservation): string | undefined {
  const ids = listToForget(observation);
  return ids.length === 0 ? undefined : shortHash(ids.join());
}

export function listProtected(observation: RepositoryObservation): string[] {
  const { backups, vms } = observation;
  const images = new Set(vms.map(({ spec, status }) => (status?.bootCount ? undefined : spec.image?.backup)));
  for (const { status } of vms) if (status?.recovery?.phase === 'Pending') images.add(status.recovery.backup);
  const awaited = backups
    .filter(({ metadata }) => images.has(metadata.name))
    .flatMap((each) => snapshotIdOf(each) ?? []);
  return [...new Set([...listNewestGood(backups), ...listBeingRestored(observation), ...awaited])];
}

/** A schedule counts once it has taken a backup itself, so a rebuilt cluster does not begin by removing data. */
export function listRetention(observation: RepositoryObservation): Maintenance['retention'] {
  const applies = ({ metadata, spec }: ComputeBackupSchedule): boolean =>
    Object.keys(spec.keep ?? {}).length > 0 &&
    backupsOf(observation, metadata.name).some((backup) => backup.spec.snapshot === undefined && isGoodBackup(backup));
  return observation.schedules
    .filter(applies)
    .map(({ metadata: { namespace = '', name }, spec: { keep = {} } }) => ({ namespace, schedule: name, keep }))
    .sort((a, b) => a.schedule.localeCompare(b.schedule));
}

/** Changes with each new backup of a schedule and with its `keep`, but not when retention has removed backups. */
export function hashRetention(observation: RepositoryObservation): string | undefined {
  const inputs = listRetention(observation).map((rule) => [
    rule,
    listNewestGood(backupsOf(observation, rule.schedule)),
  ]);
  return inputs.length === 0 ? undefined : shortHash(canonicalJson(inputs));
}

/**
 * Stands in for the lost report of a `Prune`: the newly missing snapshots that its retention can have removed. Each has a
 * newer one of its VM and schedule in the repository, so an empty listing yields none.
 */
export function inferForgotten(observation: RepositoryObservation, missing: ReadonlySet<string>): string[] {
  const kept = new Set(listProtected(observation));
  return listRetention(observation).flatMap(({ namespace, schedule }) => {
    const snapshots = snapshotsOf(backupsOf(observation, schedule)).filter(
      ({ vm, problem }) => vm.namespace === namespace && problem !== 'SnapshotMissing',
    );
    const newest = indexNewest(snapshots.filter(({ id }) => !missing.has(id)));
    const isSuperseded = (snapshot: BackupSnapshotStatus): boolean =>
      Date.parse(snapshot.takenAt) < Date.parse(newest.get(vmKeyOf(snapshot))?.takenAt ?? '');
    return snapshots
      .filter((each) => missing.has(each.id) && !kept.has(each.id) && isSuperseded(each))
      .map(({ id }) => id);
  });
}
