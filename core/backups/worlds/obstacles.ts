/** What keeps the backup or the restore of a claim from beginning. */
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import type { Cause } from '../../cause.ts';
import { isActive, isTerminating } from '../../pods/predicates.ts';
import { type Backup, compareAge, isOpen, isRestoreOpen } from '../../restic/backup.ts';
import { isHalfRestored } from '../../restic/claim-lock.ts';
import { isGoodBackup } from '../../restic/listed.ts';
import { findRepositoryObstacle } from '../../restic/queue.ts';
import { needsLock, type Site, type WorldObservation } from './observation.ts';
import { isServer, workloadOf } from './servers.ts';

/** Its game's saving may be off, and some games then do not save when they stop. Nothing waits for an `after` that has failed. */
export const holdsGame = ({ status }: ComputeNodeBackup): boolean =>
  status?.hold !== undefined && !status.hold.failures;

const usesClaim = (backup: ComputeNodeBackup): boolean => backup.status?.transfer !== undefined || holdsGame(backup);

const isRestoring = (backup: ComputeNodeBackup): boolean => isHalfRestored(backup) && isRestoreOpen(backup);

const isLastBackup = (backup: ComputeNodeBackup): boolean => backup.spec.atStop?.when === 'After' && isOpen(backup);

/** Nothing copies a claim between the attempts of its restore, and no restore begins before a stopped server has its backup. */
const rankOf = (backup: ComputeNodeBackup): number =>
  [isRestoring(backup), isLastBackup(backup), needsLock(backup), true].indexOf(true);

/** Two backups that begin at the same time both step back. Without an order, they could do so for ever. */
function isAhead(other: ComputeNodeBackup, backup: Backup): boolean {
  const { status } = other;
  const isWaiting =
    isRestoring(other) || isLastBackup(other) || (status?.restore ?? status)?.reason === 'WaitingForCopy';
  return isWaiting && !backup.status.transfer && (rankOf(other) - rankOf(backup) || compareAge(other, backup)) < 0;
}

/** Needs no `site`, so a long queue costs no requests. A backup asks again once its transfer is stored. */
export function findTurnObstacle(backup: Backup, observation: WorldObservation): Cause | undefined {
  const { repository, siblings, source } = observation;
  if (isOpen(backup)) {
    const obstacle = findRepositoryObstacle(backup, repository);
    if (obstacle !== undefined) return obstacle;
  } else if (source?.repository?.status?.task?.removesData)
    return { reason: 'WaitingForMaintenance', message: 'The repository is removing old backups' };
  const other = siblings.find((each) => usesClaim(each) || isAhead(each, backup));
  return other && { reason: 'WaitingForCopy', message: `ComputeNodeBackup ${other.metadata.name} uses the claim` };
}

export function findClaimProblem({ spec }: Backup, { claim, writers }: Site): Cause | undefined {
  const problem = (reason: string, text: string): Cause => ({
    reason,
    message: `spec.claim: PersistentVolumeClaim ${spec.claim} ${text}`,
  });
  if (claim === undefined) return problem('ClaimNotFound', 'does not exist');
  if (isTerminating(claim)) return problem('ClaimNotFound', 'is being deleted');
  if (claim.spec?.volumeMode === 'Block') return problem('BlockVolume', 'has no file system');
  if (spec.restore === undefined && !claim.spec?.volumeName) return problem('ClaimNotBound', 'has no volume yet');
  const isExclusive = claim.spec?.accessModes?.includes('ReadWriteOncePod') && writers.length > 0 && !spec.stop;
  return isExclusive
    ? problem('ClaimInUse', 'is ReadWriteOncePod, so it can be backed up only while its server is stopped')
    : undefined;
}

/** A restore stops no server for a backup that it cannot use. */
export function findSourceProblem({ spec }: Backup, { source }: WorldObservation): Cause | undefined {
  if (spec.restore === undefined) return undefined;
  const problem = (reason: string, text: string): Cause => ({
    reason,
    message: `spec.restore.backup: ComputeNodeBackup ${spec.restore?.backup} ${text}`,
  });
  const { backup, repository } = source ?? {};
  if (backup === undefined) return problem('BackupNotFound', 'does not exist');
  if (backup.spec.claim === undefined) return problem('BackupOfVm', 'is that of a VM');
  if (!isGoodBackup(backup)) return problem('BackupNotReady', `cannot be restored: it is ${backup.status?.phase}`);
  return repository ? undefined : problem('RepositoryNotFound', `needs its repository ${backup.spec.repository}`);
}

/** Only a backup that is not the first half of a restore gets this far. */
export function findHalfRestore({ siblings }: WorldObservation): Cause | undefined {
  const restore = siblings.find((each) => isHalfRestored(each) && each.status?.restore?.phase === 'Failed');
  return (
    restore && {
      reason: 'HalfRestored',
      message: `The restore of ComputeNodeBackup ${restore.metadata.name} has failed, so the claim has no usable world`,
    }
  );
}

/** For a backup with `spec.stop`. */
export function findWriterWait({ writers }: Site): Cause | undefined {
  const other = writers.find((pod) => !isServer(pod) && isActive(pod));
  if (other !== undefined)
    return {
      reason: 'ClaimInUse',
      message: `Pod ${other.metadata.name} can write to the claim, and has no game workload or PlayerGuard. Delete it. The lock keeps it from coming back`,
    };
  const [server] = writers;
  return (
    server && {
      reason: 'WaitingForServer',
      message: `Waiting for pod ${server.metadata.name} to stop${isActive(server) ? ', once its players have left' : ''}`,
    }
  );
}

/** The backup after a stop would have what the next server has written. */
export function findSuccessor({ spec: { atStop } }: Backup, { writers }: Site): Cause | undefined {
  if (atStop?.when !== 'After') return undefined;
  const { workload, podUid } = atStop.server;
  const next = writers.find((pod) => pod.metadata.uid !== podUid && workloadOf(pod) === workload);
  return next && { reason: 'ServerStarted', message: `Pod ${next.metadata.name} has started on the claim` };
}
