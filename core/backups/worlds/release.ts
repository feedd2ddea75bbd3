/** Decides when a claim's lock is weakened or ends. Nothing else in Holdfast changes a lock. */
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import { awaitsBackup, isActive, isTerminating, revisionNameOf } from '../../pods/predicates.ts';
import { compareAge, isSettled } from '../../restic/backup.ts';
import { isHalfRestored, type LockMode, lockOf, refuses } from '../../restic/claim-lock.ts';
import { hasWritten } from '../../restic/on-stop.ts';
import { parseTimestampMs } from '../../util/timestamps.ts';
import { listWriters } from './servers.ts';
import { buildAtStop, findRetryWait, listAtStops, type StopObservation, type StopWrite } from './stops.ts';

/** How long a stopped server waits for a backup that has not begun to copy. */
export const MAX_WAIT_MS = 120_000;

export function planLock(backup: ComputeNodeBackup, observation: StopObservation): StopWrite[] {
  const mode = chooseMode(backup, observation);
  return mode === lockOf(backup) ? planRetry(backup, observation) : [{ kind: 'lock', backup, mode }];
}

function chooseMode(backup: ComputeNodeBackup, observation: StopObservation): LockMode | undefined {
  const { metadata, spec, status = {} } = backup;
  const { claim = '', stop, atStop, restore } = spec;
  const mode = lockOf(backup);
  if (mode === 'all' && !isSettled(backup)) {
    const isLate = observation.nowMs - parseTimestampMs(metadata.creationTimestamp) > MAX_WAIT_MS;
    // After a drain the node may be deleted, and with it the only copy of the last save.
    const mayGiveUp = atStop && status.phase !== 'Copying' && !observation.isNodeDrained(atStop.server.node ?? '');
    return mayGiveUp && isLate ? 'only' : mode;
  }
  const hasSucceeded = restore ? status.restore?.phase === 'Completed' : status.snapshot !== undefined;
  // `holdfast move` replaces the claim meanwhile.
  if (stop?.hold && hasSucceeded) return mode;
  const object = observation.findClaim(claim);
  if (object === undefined || isTerminating(object) || hasLaterStop(backup, observation)) return undefined;
  const later = findLaterRestore(backup, observation)?.spec;
  if (later !== undefined) {
    // A rollback that has failed still keeps the wrong revision out after a plain restore.
    if (stop?.revisions === undefined || hasSucceeded || later.stop?.revisions) return undefined;
    const restored = later.restore?.backup;
    const source = observation.listBackups(claim).find((each) => each.metadata.name === restored);
    const writer = source?.status?.snapshot?.world?.server?.revision;
    const mayBeConverted = restored !== restore?.backup && (writer === undefined || stop.revisions.includes(writer));
    if (mayBeConverted && mode !== 'except') return 'only';
    if (restored !== restore?.backup || mode === 'only') return undefined;
    if (mode === 'all') return 'except';
  }
  if (isHalfRestored(backup)) return mode;
  if (mode === 'all' && hasSucceeded) return stop?.revisions && 'except';
  if (mode === 'all') return (atStop ?? stop?.revisions) && 'only';
  // The workload of a failed rollback still asks for the older revision, whichever server runs now.
  if (mode === 'only' && stop !== undefined) return mode;
  // This server's own stop is backed up in turn.
  const hasNextServer = listWriters(observation.pods, claim).some(
    (pod) =>
      isActive(pod) &&
      awaitsBackup(pod) &&
      hasWritten(pod) &&
      (mode === 'only' || !refuses(backup, revisionNameOf(pod))),
  );
  return hasNextServer ? undefined : mode;
}

/** The last one, which has replaced whatever the lock was about. */
function findLaterRestore(
  { metadata, spec, status }: ComputeNodeBackup,
  { listBackups }: StopObservation,
): ComputeNodeBackup | undefined {
  const sinceMs = parseTimestampMs(status?.restore?.startedAt ?? metadata.creationTimestamp);
  const endOf = (each: ComputeNodeBackup): number => parseTimestampMs(each.status?.restore?.completedAt);
  return listBackups(spec.claim ?? '')
    .filter((other) => other.metadata.uid !== metadata.uid && endOf(other) > sinceMs)
    .sort((a, b) => endOf(b) - endOf(a))[0];
}

/** A later backup of a stop has what a failed one lacks, or the same lock. */
const hasLaterStop = (backup: ComputeNodeBackup, { listBackups }: StopObservation): boolean =>
  backup.spec.atStop !== undefined &&
  listBackups(backup.spec.claim ?? '').some((other) => {
    const isOfStop = other.status?.snapshot?.world?.isAfterStop || (other.spec.atStop && lockOf(other) === 'only');
    return isOfStop && compareAge(other, backup) > 0;
  });

/** While no server has started, the claim still has what the failed backup was to copy. */
function planRetry(backup: ComputeNodeBackup, { pods, listBackups, nowMs }: StopObservation): StopWrite[] {
  const { claim = '', repository, atStop } = backup.spec;
  if (atStop === undefined || lockOf(backup) !== 'only' || !isSettled(backup)) return [];
  const backups = listBackups(claim);
  const history = listAtStops(backups);
  const isBusy = listWriters(pods, claim).length > 0 || backups.some((each) => lockOf(each) === 'all');
  if (isBusy || findRetryWait(history, nowMs) !== undefined) return [];
  const place = { namespace: backup.metadata.namespace, claim, repository };
  return [{ kind: 'create', backup: buildAtStop(place, atStop, history) }];
}
