/**
 * Who may be using the repository. A pod on a node that is down can still be writing, so its lock is never removed by force.
 * It expires instead: restic refreshes a lock while it runs, and every write first removes those of more than 30 minutes.
 */
import { isTerminal, isTerminating } from '../../pods/predicates.ts';
import { hostNameOf, hostPrefixOf, taskIdOf } from '../../restic/pod.ts';
import { RESTORES_LABEL } from '../../restic/protocol.ts';
import { TASK_LABEL } from './names.ts';
import {
  ageMs,
  findTaskPod,
  hasCluster,
  MINUTE_MS,
  type ObservedPod,
  type Repository,
  type RepositoryObservation,
} from './observation.ts';

export const LOCK_EXPIRY_MS = 31 * MINUTE_MS;

const hasEnded = ({ pod, report, isFenced = false }: ObservedPod): boolean =>
  isFenced || isTerminal(pod) || report?.state === 'succeeded' || report?.state === 'failed';

const isRestore = ({ pod }: ObservedPod): boolean => pod.metadata.labels?.[RESTORES_LABEL] !== undefined;

/** Restores and plain listings take no lock. */
function listLockHolders({ status }: Repository, observation: RepositoryObservation): ObservedPod[] {
  const own = findTaskPod(status, observation);
  return observation.pods.filter(
    (each) => each !== own && !hasEnded(each) && !isRestore(each) && each.pod.metadata.labels?.[TASK_LABEL] !== 'List',
  );
}

/** The prefix of the host names whose locks are known to be stale: those of all pods, or else that of the failed task. */
export function findEndedHosts(repository: Repository, observation: RepositoryObservation): string | undefined {
  const { staleLock } = repository.status;
  if (staleLock !== undefined && !hasCluster(observation, staleLock.clusterUid)) return undefined;
  const holders = listLockHolders(repository, observation);
  if (holders.length === 0 && !observation.hasUnreachableCluster) return hostPrefixOf(repository);
  if (staleLock === undefined || holders.some(({ pod }) => taskIdOf(pod) === staleLock.taskId)) return undefined;
  return hostNameOf(repository, staleLock.taskId);
}

export interface Obstacle {
  subject: string;
  /** True if it is gone sooner when no new backup begins. */
  isBackup: boolean;
}

/** What a `Prune` or `Verify` must wait for. restic's own locks guard against the pods that cannot be observed. */
export function findObstacle(
  repository: Repository,
  observation: RepositoryObservation,
  nowMs: number,
): Obstacle | undefined {
  const holders = listLockHolders(repository, observation).filter(
    ({ pod }) => !isTerminating(pod) || ageMs(pod.metadata.deletionTimestamp, nowMs) < LOCK_EXPIRY_MS,
  );
  const restore = observation.pods.find(
    (each) => isRestore(each) && !hasEnded(each) && !each.isNodeDown && !isTerminating(each.pod),
  );
  const other = restore ?? holders.find(({ isNodeDown }) => isNodeDown);
  if (other !== undefined) return { subject: `pod ${other.pod.metadata.name}`, isBackup: false };
  const backup = observation.backups.find(
    ({ status }) =>
      status?.transfer !== undefined && (status.clusterUid === undefined || hasCluster(observation, status.clusterUid)),
  );
  if (backup !== undefined) return { subject: `ComputeNodeBackup ${backup.metadata.name}`, isBackup: true };
  return holders[0] && { subject: `pod ${holders[0].pod.metadata.name}`, isBackup: true };
}
