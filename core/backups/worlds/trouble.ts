/** What the status of a workload or a guard says about the backups and the locks of its claims. */
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { type Creator, draftPods } from '../../admission/start-wait.ts';
import type { Cause } from '../../cause.ts';
import { resolveReplicas } from '../../kinds.ts';
import { awaitsBackup, isActive, isReady } from '../../pods/predicates.ts';
import { listWorlds } from '../../pods/worlds.ts';
import { isOpen } from '../../restic/backup.ts';
import { describeLock, type LockCause, refuses } from '../../restic/claim-lock.ts';
import { fieldsOf } from '../../util/plain-json.ts';
import { describeFailure, describeNoClaim, hasFailed, listAtStops, listOwnClaims } from './stops.ts';

const listClaims = (creator: Creator): string[] =>
  draftPods(creator).flatMap(({ spec }) =>
    listWorlds(spec).flatMap(({ kind, name }) => (kind === 'claim' ? name : [])),
  );

/** A lock that keeps out the revision that the workload asks for. */
export function findLockWait(creator: Creator, locks: readonly ComputeNodeBackup[]): LockCause | undefined {
  if (locks.length === 0 || resolveReplicas(creator.spec) === 0) return undefined;
  const claims = new Set(listClaims(creator));
  const revision = String(fieldsOf(creator.status).updateRevision ?? creator.metadata.name);
  const causes = locks.filter((lock) => claims.has(lock.spec.claim ?? '') && refuses(lock, revision)).map(describeLock);
  return causes.find(({ needsPerson }) => needsPerson) ?? causes[0];
}

/** For a workload or a guard with `backupOnStop`. It lasts until the next backup of a stop succeeds. */
export function findBackupFailure(
  creators: readonly Creator[],
  pods: readonly Pod[],
  listBackups: (claim: string) => readonly ComputeNodeBackup[],
): Cause | undefined {
  for (const claim of new Set(creators.flatMap(listClaims))) {
    const last = listAtStops(listBackups(claim)).find((backup) => !isOpen(backup) || backup.status?.blockedSince);
    if (last && (hasFailed(last) || isOpen(last))) return { reason: 'BackupFailed', message: describeFailure(last) };
  }
  const pod = pods.find(
    (each) => isActive(each) && isReady(each) && awaitsBackup(each) && listOwnClaims(each).length === 0,
  );
  return pod && { reason: 'NoOwnClaim', message: describeNoClaim(pod) };
}
