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
  /** The last of a revision before another one ran. Each expires once that revision has left the workload's history. */
  lastOfRevisions: ComputeNodeBackup[];
}

const revisionOf = (backup: ComputeNodeBackup | undefined): string | undefined => backup?.spec.atStop?.server.revision;

export function planExpiry(backups: readonly ComputeNodeBackup[]): Expiry {
  const history = listAtStops(backups).filter((backup) => lockOf(backup) === undefined);
  const good = history.filter(isGoodBackup);
  const stops = good.filter(({ spec }) => spec.atStop?.when === 'After');
  const old = stops.slice(KEPT_STOPS);
  // An older version that starts on a converted world must not displace its own last good backup.
  const lastOfRevisions = old.filter(
    (backup, index) => revisionOf(backup) !== revisionOf(stops[KEPT_STOPS + index - 1]),
  );
  // An early backup is all that there is of a server whose last one has failed.
  const early = good.filter(({ spec }, index) => {
    const isOfPod = (each: ComputeNodeBackup): boolean =>
      each.spec.atStop?.server.podUid === spec.atStop?.server.podUid ||
      revisionOf(each) === spec.atStop?.server.revision;
    return spec.atStop?.when === 'Before' && good.slice(0, index).some(isOfPod);
  });
  return {
    failures: history.filter(hasFailed).slice(KEPT_FAILURES),
    expired: [...early, ...old.filter((backup) => !lastOfRevisions.includes(backup))],
    lastOfRevisions,
  };
}
