/** Which snapshots a `Prune` removes, and which it must keep. */

import type { BackupSnapshotStatus } from '../../../crds/compute/backup-snapshot.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import { listAncestors } from '../../compute-node/restore/lineage.ts';
import { isTerminating } from '../../pods/predicates.ts';
import { isRestoreOpen } from '../../restic/backup.ts';
import { isHalfRestored } from '../../restic/claim-lock.ts';
import { findNewestGoodBackup, isBeingForgotten, isGoodBackup, SCHEDULE_LABEL } from '../../restic/listed.ts';
import { foreignClusterOf, listTakenOver } from '../../restic/owner.ts';
import type { Listing, OwnRetention, RetentionRule } from '../../restic/protocol.ts';
import { subjectOf } from '../../restic/record.ts';
import { canonicalJson } from '../../util/canonical-json.ts';
import { shortHash } from '../../util/hash.ts';
import { fieldsOf, parseObject } from '../../util/plain-json.ts';
import { shortId } from './names.ts';
import { localClusterOf, type Repository, type RepositoryObservation, snapshotIdOf } from './observation.ts';

const snapshotsOf = (backups: readonly ComputeNodeBackup[]): BackupSnapshotStatus[] =>
  backups.flatMap(({ status }) => status?.snapshot ?? []);

function subjectKeyOf(snapshot: Pick<BackupSnapshotStatus, 'vm' | 'world'>): string {
  const { namespace, name, uuid } = subjectOf(snapshot);
  return `${namespace}/${name}/${uuid}`;
}

function indexNewest(snapshots: readonly BackupSnapshotStatus[]): Map<string, BackupSnapshotStatus> {
  const sorted = snapshots.toSorted(
    (a, b) => Date.parse(a.takenAt) - Date.parse(b.takenAt) || a.id.localeCompare(b.id),
  );
  return new Map(sorted.map((snapshot) => [subjectKeyOf(snapshot), snapshot]));
}

const listNewestGood = (backups: readonly ComputeNodeBackup[]): string[] =>
  [...indexNewest(snapshotsOf(backups.filter(isGoodBackup))).values()].map(({ id }) => id).sort();

/** The restore of a claim that has failed can be repeated. */
function listBeingRestored({ vms, backups, restores = [] }: RepositoryObservation): string[] {
  const sources = new Set(
    restores.flatMap((each) => (isRestoreOpen(each) || isHalfRestored(each) ? each.spec.restore?.backup : [])),
  );
  return [
    ...vms.flatMap(({ status: { restore } = {} }) =>
      restore && restore.completedAt === undefined ? restore.snapshot : [],
    ),
    ...snapshotsOf(backups.filter(({ metadata }) => sources.has(metadata.name))).map(({ id }) => id),
  ];
}

const backupsOf = ({ backups }: RepositoryObservation, schedule: string): ComputeNodeBackup[] =>
  backups.filter(({ metadata }) => metadata.labels?.[SCHEDULE_LABEL] === schedule);

/** The IDs of the snapshots that other clusters took, apart from the clusters that were taken over. */
export function listForeign(repository: Repository, observation: RepositoryObservation): Set<string> {
  const clusterUid = localClusterOf(observation);
  const foreign = observation.backups.filter((backup) => foreignClusterOf(backup, clusterUid, repository));
  return new Set(snapshotsOf(foreign).map(({ id }) => id));
}

export function withoutForeign(repository: Repository, observation: RepositoryObservation): RepositoryObservation {
  const foreign = listForeign(repository, observation);
  return { ...observation, backups: observation.backups.filter((each) => !foreign.has(snapshotIdOf(each) ?? '')) };
}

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

function listNeededByVms(observation: RepositoryObservation): string[] {
  const { backups, vms } = observation;
  const images = new Set(vms.map(({ spec, status }) => (status?.bootCount ? undefined : spec.image?.backup)));
  for (const { status } of vms) if (status?.recovery?.phase === 'Pending') images.add(status.recovery.backup);
  const awaited = backups
    .filter(({ metadata }) => images.has(metadata.name))
    .flatMap((each) => snapshotIdOf(each) ?? []);
  return [...listBeingRestored(observation), ...awaited];
}

/** After a restore of an older backup, the one that a recovery would use is not the newest. */
function listNeededForRecovery({ backups, vms }: RepositoryObservation): string[] {
  const byVm = Map.groupBy(backups, ({ spec }) => spec.computeNode);
  return vms.flatMap((vm) => {
    const { name } = vm.metadata;
    const backup = findNewestGoodBackup(listAncestors(vm, byVm.get(name) ?? []), { name, uuid: vm.status?.uuid });
    return backup?.status?.snapshot?.id ?? [];
  });
}

/** Retention groups by name and UUID. With `spec.uuid`, a new VM on fresh disks would displace an earlier VM's backups. */
function listOfOtherDisks(backups: readonly ComputeNodeBackup[]): string[] {
  const snapshots = snapshotsOf(backups.filter(isGoodBackup));
  const newest = indexNewest(snapshots);
  const isOfOtherDisks = (snapshot: BackupSnapshotStatus): boolean => {
    const { lineage, manifest = '' } = newest.get(subjectKeyOf(snapshot))?.vm ?? {};
    if (lineage === undefined) return false;
    const first = lineage.at(-1);
    const isUnrelated =
      snapshot.vm?.lineage?.every(({ id }) => !lineage.some((period) => period.id === id)) ??
      (first?.id !== undefined && Date.parse(snapshot.takenAt) < Date.parse(first.since ?? ''));
    return isUnrelated && fieldsOf(parseObject(manifest)?.spec).uuid !== undefined;
  };
  return snapshots.filter(isOfOtherDisks).map(({ id }) => id);
}

export const listProtected = (observation: RepositoryObservation): string[] => [
  ...new Set([
    ...listNewestGood(observation.backups),
    ...listOfOtherDisks(observation.backups),
    ...listNeededByVms(observation),
    ...listNeededForRecovery(observation),
  ]),
];

/**
 * A schedule expires only the backups of VMs that it has backed up itself. Another cluster can have a schedule of the same
 * name, and a rebuilt cluster must not begin by removing data.
 */
function listRetention(observation: RepositoryObservation): RetentionRule[] {
  return observation.schedules
    .flatMap(({ metadata: { namespace = '', name }, spec: { keep = {} } }) => {
      // A backup that was listed or adopted has no `startedAt`.
      const taken = backupsOf(observation, name).filter((each) => each.status?.startedAt && isGoodBackup(each));
      const uuids = [...new Set(snapshotsOf(taken).map((each) => subjectOf(each).uuid))].sort();
      return Object.keys(keep).length > 0 && uuids.length > 0 ? { namespace, schedule: name, uuids, keep } : [];
    })
    .sort((a, b) => a.schedule.localeCompare(b.schedule));
}

export const describeRetention = (repository: Repository, observation: RepositoryObservation): OwnRetention => ({
  rules: listRetention(withoutForeign(repository, observation)),
  clusterUids: [localClusterOf(observation) ?? [], listTakenOver(repository)].flat(),
  foreign: [...listForeign(repository, observation)].map(shortId),
  ofOtherDisks: listOfOtherDisks(withoutForeign(repository, observation).backups).map(shortId),
});

/** Changes with each new backup of a schedule, with its `keep` and with a takeover, but not when retention has removed backups. */
export function hashRetention(repository: Repository, observation: RepositoryObservation): string | undefined {
  const own = withoutForeign(repository, observation);
  const inputs = listRetention(own).map((rule) => [rule, listNewestGood(backupsOf(own, rule.schedule))]);
  return inputs.length === 0 ? undefined : shortHash(canonicalJson([...inputs, ...listTakenOver(repository)]));
}

/**
 * Stands in for the lost report of a `Prune`: the newly missing snapshots that its retention can have removed. Each has a
 * newer one of its VM and schedule in the repository, so an empty listing yields none.
 */
export function inferForgotten(observation: RepositoryObservation, missing: ReadonlySet<string>): string[] {
  const kept = new Set(listProtected(observation));
  return listRetention(observation).flatMap(({ namespace, schedule, uuids }) => {
    const snapshots = snapshotsOf(backupsOf(observation, schedule)).filter(
      (each) =>
        subjectOf(each).namespace === namespace &&
        uuids.includes(subjectOf(each).uuid) &&
        each.problem !== 'SnapshotMissing',
    );
    const newest = indexNewest(snapshots.filter(({ id }) => !missing.has(id)));
    const isSuperseded = (snapshot: BackupSnapshotStatus): boolean =>
      Date.parse(snapshot.takenAt) < Date.parse(newest.get(subjectKeyOf(snapshot))?.takenAt ?? '');
    return snapshots
      .filter((each) => missing.has(each.id) && !kept.has(each.id) && isSuperseded(each))
      .map(({ id }) => id);
  });
}

/**
 * For snapshots that this cluster does not expire: the missing ones that have a newer one of their VM and schedule, and so count as expired
 * by the cluster that writes. One that a VM needs keeps its object, which explains why that VM does not start.
 */
export function inferExpiredElsewhere(observation: RepositoryObservation, listing: Listing): string[] {
  const missing = new Set(listing.missing);
  const kept = new Set([...listNeededByVms(observation), ...listing.added.map(({ id }) => id)]);
  const known = observation.backups.flatMap(({ metadata, status: { snapshot } = {} }) => {
    const schedule = metadata.labels?.[SCHEDULE_LABEL];
    if (snapshot === undefined || schedule === undefined) return [];
    return { ...snapshot, schedule, isMissing: missing.has(snapshot.id) || snapshot.problem === 'SnapshotMissing' };
  });
  const added = listing.added.map(({ id, record }) => ({ ...record, id, isMissing: false }));
  const groups = Map.groupBy([...known, ...added], (each) => `${subjectKeyOf(each)}/${each.schedule ?? ''}`);
  return [...groups.values()].flatMap((group) => {
    const newestMs = Math.max(...group.flatMap(({ isMissing, takenAt }) => (isMissing ? [] : Date.parse(takenAt))));
    return group
      .filter(({ id, isMissing, takenAt }) => isMissing && !kept.has(id) && Date.parse(takenAt) < newestMs)
      .map(({ id }) => id);
  });
}
