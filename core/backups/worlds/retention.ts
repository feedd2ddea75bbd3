/** Which backups of a claim's stops are removed. Those before a restore, and those that were only listed, always stay. */
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import { lockOf } from '../../restic/claim-lock.ts';
import { isGoodBackup } from '../../restic/listed.ts';
import { hasFailed, listAtStops } from './stops.ts';

const KEPT_STOPS = 5;
const KEPT_FAILURES = 5;

export interface Expiry {
  /** They have no data. */
  failures: ComputeNodeBackup[];
  expired: ComputeNodeBackup[];
  /** The last of a revision before `next` ran. `listOutdated` says which of them expire. */
  lastOfRevisions: { backup: ComputeNodeBackup; next: ComputeNodeBackup }[];
}

const revisionOf = (backup: ComputeNodeBackup | undefined): string | undefined => backup?.spec.atStop?.server.revision;

const worldOf = ({ status }: ComputeNodeBackup): string | undefined => status?.snapshot?.world?.uuid;

/** `good` has the backups of one world, newest first. */
function planWorld(good: ComputeNodeBackup[]): Omit<Expiry, 'failures'> {
  const stops = good.filter(({ spec }) => spec.atStop?.when === 'After');
  // An older version that starts on a converted world must not displace its own last good backup.
  const isFollowed = (backup: ComputeNodeBackup, list: ComputeNodeBackup[]): boolean =>
    list[0] !== backup && revisionOf(list[list.indexOf(backup) - 1]) === revisionOf(backup);
  const old = stops.slice(KEPT_STOPS);
  // An early backup is all that there is of a server whose last one has failed.
  const early = good.filter((backup) => backup.spec.atStop?.when === 'Before' && isFollowed(backup, good));
  return {
    expired: [...early, ...old.filter((backup) => isFollowed(backup, stops))],
    lastOfRevisions: old
      .filter((backup) => !isFollowed(backup, stops))
      .map((backup) => ({ backup, next: stops[stops.indexOf(backup) - 1]! })),
  };
}

export function planExpiry(backups: readonly ComputeNodeBackup[]): Expiry {
  const history = listAtStops(backups).filter((backup) => lockOf(backup) === undefined);
  const plans = [...Map.groupBy(history.filter(isGoodBackup), worldOf).values()].map(planWorld);
  return {
    failures: history.filter(hasFailed).slice(KEPT_FAILURES),
    expired: plans.flatMap(({ expired }) => expired),
    lastOfRevisions: plans.flatMap(({ lastOfRevisions }) => lastOfRevisions),
  };
}

/** A revision's last backup stays until that has left the history, and so has no version, or a restart of it has a backup. */
export async function listOutdated(
  lastOfRevisions: Expiry['lastOfRevisions'],
  readVersion: (backup: ComputeNodeBackup) => Promise<string | undefined>,
): Promise<ComputeNodeBackup[]> {
  const outdated: ComputeNodeBackup[] = [];
  for (const { backup, next } of lastOfRevisions) {
    const version = await readVersion(backup);
    if (version === undefined || version === (await readVersion(next))) outdated.push(backup);
  }
  return outdated;
}
