/** Chooses the next task of a repository. The choice is made again in each plan until the task has a pod. */
import { MAX_SHORT_IDS } from '../../../crds/api.ts';
import type { RepositoryStatus, RepositoryTask } from '../../../crds/compute/compute-backup-repository.ts';
import { truncateText } from '../../util/truncate.ts';
import { awaitsSnapshot } from './backup-writes.ts';
import { findFailure, isBackingOff, isNewRequest, withFailure } from './failures.ts';
import { findEndedHosts, findObstacle } from './locks.ts';
import { shortId, VERIFY_ANNOTATION } from './names.ts';
import {
  ageMs,
  HOUR_MS,
  hasSubject,
  isUnfinished,
  type PlanOptions,
  type Repository,
  type RepositoryObservation,
} from './observation.ts';
import { chooseCluster, NO_NODE } from './placement.ts';
import { hashForgetRequests, hashRetention } from './removal.ts';

const LIST_INTERVAL_MS = HOUR_MS;
const VERIFY_INTERVAL_MS = 7 * 24 * HOUR_MS;
/** How long routine maintenance waits for a gap between backups. Then new backups wait for it. */
const GAP_WAIT_MS = HOUR_MS;
/** Maintenance that has not begun by then has failed, and stops holding up new backups. */
const MAX_WAIT_MS = 6 * HOUR_MS;

type Work = Pick<RepositoryTask, 'kind' | 'request' | 'retentionHash' | 'suspects'>;
type Choice = Work & Pick<RepositoryTask, 'stage' | 'isExclusive'>;

interface DueWork {
  work: Work;
  /** True if it does not wait for a gap between backups. */
  isUrgent: boolean;
}

export function chooseTask(
  repository: Repository,
  observation: RepositoryObservation,
  options: PlanOptions,
): RepositoryStatus {
  const { nowMs } = options;
  const { status, choice } =
    repository.status.staleLock === undefined
      ? chooseMaintenance(repository, observation, nowMs)
      : { status: repository.status, choice: chooseUnlock(repository, observation, nowMs) };
  // A listing takes no lock, so it runs while maintenance waits, and keeps the turn for it.
  const chosen: Choice | undefined =
    choice?.stage !== 'Creating' && isListingDue(repository, observation, nowMs)
      ? { kind: 'List', stage: 'Creating', isExclusive: choice !== undefined }
      : choice;
  return chosen ? begin({ ...repository, status }, chosen, observation, options) : { ...status, task: undefined };
}

function begin(
  { metadata, status }: Repository,
  choice: Choice,
  observation: RepositoryObservation,
  { nowMs, timeoutMs, newId }: PlanOptions,
): RepositoryStatus {
  const { id, since } =
    status.task?.kind === choice.kind ? status.task : { id: newId, since: new Date(nowMs).toISOString() };
  const task: RepositoryTask = { ...choice, id, since, generation: metadata.generation ?? 0 };
  if (choice.stage === 'Waiting') return { ...status, task };
  const clusterUid = chooseCluster(observation);
  if (clusterUid !== undefined)
    return { ...status, task: { ...task, clusterUid, removesData: choice.kind === 'Prune' } };
  // The node agents may be starting, or being upgraded.
  if (ageMs(since, nowMs) <= timeoutMs) return { ...status, task: { ...task, stage: 'Waiting' } };
  return withFailure({ ...status, task: undefined, maintenanceDueAt: undefined }, { kind: 'List' }, NO_NODE, nowMs);
}

/** True if the last listing is complete, and nothing has failed since. */
const isListed = ({ metadata, status }: Repository): boolean =>
  status.listedGeneration === metadata.generation &&
  !status.hasMore &&
  !status.failures?.some(({ kind, at }) => kind === 'List' || ageMs(status.listedAt, Date.parse(at)) > 0);

function isListingDue(repository: Repository, observation: RepositoryObservation, nowMs: number): boolean {
  if (isBackingOff(repository, { kind: 'List' }, nowMs)) return false;
  const listingAgeMs = ageMs(repository.status.listedAt, nowMs);
  if (!isListed(repository) || listingAgeMs >= LIST_INTERVAL_MS) return true;
  return observation.backups.some((backup) => {
    // The age is negative for a while if the API server's clock is ahead.
    const backupAgeMs = ageMs(backup.metadata.creationTimestamp, nowMs);
    return backupAgeMs >= 0 && backupAgeMs < listingAgeMs && awaitsSnapshot(repository, observation, backup);
  });
}

function chooseUnlock(repository: Repository, observation: RepositoryObservation, nowMs: number): Choice {
  const canBegin =
    findEndedHosts(repository, observation) !== undefined &&
    !isBackingOff(repository, { kind: 'List' }, nowMs) &&
    !isBackingOff(repository, { kind: 'Unlock' }, nowMs);
  return { kind: 'Unlock', stage: canBegin ? 'Creating' : 'Waiting', isExclusive: true };
}

function chooseMaintenance(
  repository: Repository,
  observation: RepositoryObservation,
  nowMs: number,
): { status: RepositoryStatus; choice?: Choice } {
  const idle = { ...repository.status, maintenanceDueAt: undefined };
  const due = findDueWork(repository, observation, nowMs);
  if (due === undefined) return { status: idle };
  const { maintenanceDueAt = new Date(nowMs).toISOString() } = repository.status;
  const status = { ...repository.status, maintenanceDueAt };
  const waitedMs = ageMs(maintenanceDueAt, nowMs);
  const obstacle = findObstacle(repository, observation, nowMs);
  if (obstacle !== undefined && waitedMs >= MAX_WAIT_MS) {
    const message = `It has waited for ${MAX_WAIT_MS / HOUR_MS} hours, and ${obstacle.subject} still uses the repository`;
    return { status: withFailure(idle, due.work, { reason: 'RepositoryBusy', message }, nowMs) };
  }
  const isGap = !obstacle && !observation.backups.some((each) => isUnfinished(each) && hasSubject(observation, each));
  const hasTurn = isGap || due.isUrgent || waitedMs >= GAP_WAIT_MS;
  if (!hasTurn || obstacle?.isBackup === false) return { status };
  return { status, choice: { ...due.work, stage: obstacle ? 'Waiting' : 'Creating', isExclusive: true } };
}

function findDueWork(repository: Repository, observation: RepositoryObservation, nowMs: number): DueWork | undefined {
  if (repository.spec.readOnly || !isListed(repository)) return undefined;
  const [verify, prune] = [findDueVerify(repository, observation, nowMs), findDuePrune(repository, observation)].map(
    (due) => (due && !isBackingOff(repository, due.work, nowMs) ? due : undefined),
  );
  // Snapshots share data, so damage in one puts in doubt which of the others retention must keep.
  return verify?.isUrgent ? verify : (prune ?? verify);
}

function findDuePrune(repository: Repository, observation: RepositoryObservation): DueWork | undefined {
  const { status } = repository;
  const work: Work = {
    kind: 'Prune',
    request: hashForgetRequests(observation),
    retentionHash: hashRetention(repository, observation),
  };
  const isRetentionDue = work.retentionHash !== undefined && work.retentionHash !== status.retentionHash;
  const isDue = isRetentionDue || work.request !== undefined || findFailure(status, 'Prune') !== undefined;
  return isDue ? { work, isUrgent: isNewRequest(status, work) } : undefined;
}

/** The value of the annotation, unless it was handled. */
export function findVerifyRequest({ metadata, status }: Repository): string | undefined {
  const request = truncateText(metadata.annotations?.[VERIFY_ANNOTATION] ?? '', 253);
  return request === '' || request === status.verifyRequest ? undefined : request;
}

function findDueVerify(repository: Repository, { backups }: RepositoryObservation, nowMs: number): DueWork | undefined {
  const { metadata, status } = repository;
  const suspects = backups
    .flatMap(({ status: { snapshot } = {} }) => (snapshot?.problem === 'Damaged' ? shortId(snapshot.id) : []))
    .sort()
    .slice(0, MAX_SHORT_IDS);
  const work: Work = { kind: 'Verify', request: findVerifyRequest(repository), suspects };
  if (isNewRequest(status, work)) return { work, isUrgent: true };
  if (findFailure(status, 'Verify') !== undefined) return { work, isUrgent: false };
  const checked = new Set([...(status.damaged ?? []), ...(status.checkedSuspects ?? [])]);
  if (suspects.some((id) => !checked.has(id))) return { work, isUrgent: true };
  const isUnverified = (time?: string): boolean => time !== undefined && ageMs(status.verifiedAt, Date.parse(time)) > 0;
  if (backups.some((backup) => isUnverified(backup.status?.damageFoundAt))) return { work, isUrgent: true };
  // A rebuilt cluster has restores to do first.
  const elapsedMs = Math.min(ageMs(status.verifiedAt, nowMs), ageMs(metadata.creationTimestamp, nowMs));
  return elapsedMs >= VERIFY_INTERVAL_MS ? { work, isUrgent: false } : undefined;
}
