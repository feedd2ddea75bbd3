/**
 * Decides the backups of `backupOnStop`: an early one while a stop is pending, and one after the pod has ended. The second is
 * created with its lock while the pod's finalizer still keeps the next server out, so nothing can start between the two.
 */
import { BACKUP_ON_STOP, COMPUTE_API_VERSION, COMPUTE_NODE_BACKUP, LOCK_LABEL } from '../../../crds/api.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import type { RecordedServer } from '../../../crds/compute/world-backup.ts';
import type { PersistentVolumeClaim, Pod } from '../../../crds/kubernetes.ts';
import { awaitsBackup, isActive, isTerminal, isTerminating } from '../../pods/predicates.ts';
import { listLockedWorlds } from '../../pods/world-lock.ts';
import { compareAge, isOpen, isSettled } from '../../restic/backup.ts';
import { describeLock, type LockMode, lockOf } from '../../restic/claim-lock.ts';
import { DONE, earlyBackupOf, hasWritten, planBackupKeys, REQUESTED } from '../../restic/on-stop.ts';
import { backoffMs } from '../../util/backoff.ts';
import { findCondition } from '../../util/conditions.ts';
import { shortHash } from '../../util/hash.ts';
import { parseTimestampMs } from '../../util/timestamps.ts';
import { holdsGame } from './obstacles.ts';
import { isServer, recordServer } from './servers.ts';

/** Of one namespace. */
export interface StopObservation {
  /** Those with the label of `backupOnStop`. */
  pods: readonly Pod[];
  /** The backups that have a lock. */
  locks: readonly ComputeNodeBackup[];
  listBackups(claim: string): readonly ComputeNodeBackup[];
  findClaim(name: string): PersistentVolumeClaim | undefined;
  isNodeReady(name: string): boolean;
  /** And ready. */
  isNodeDrained(name: string): boolean;
  nowMs: number;
}

/** Each needs the resourceVersion of its object. */
export type StopWrite =
  | { kind: 'create' | 'delete'; backup: ComputeNodeBackup }
  | { kind: 'lock'; backup: ComputeNodeBackup; mode: LockMode | undefined }
  | { kind: 'annotate'; pod: Pod; result: string }
  | { kind: 'release'; pod: Pod };

const FIRST_RETRY_MS = 30_000;
const MAX_RETRY_MS = 600_000;
/** An early backup of a stop that was canceled serves the next one for this long. */
const EARLY_VALID_MS = 600_000;

/** Several replicas share their other volumes, so these have no moment at which they are stopped. */
export const listOwnClaims = (pod: Pod): string[] =>
  listLockedWorlds(pod).flatMap(({ kind, name }) => (kind === 'claim' ? name : []));

export const describeNoClaim = ({ metadata }: Pod): string =>
  `spec.backupOnStop: pod ${metadata.name} has no PersistentVolumeClaim of its own, so nothing is backed up.`;

export const describeFailure = ({ metadata, spec, status }: ComputeNodeBackup): string =>
  `The backup of the claim ${spec.claim} does not succeed, and is repeated. ComputeNodeBackup ${metadata.name}: ${status?.message}.`;

/** The backups of a claim's stops, newest first. */
export const listAtStops = (backups: readonly ComputeNodeBackup[]): ComputeNodeBackup[] =>
  backups.filter(({ spec }) => spec.atStop !== undefined).sort((a, b) => compareAge(b, a));

export const hasFailed = ({ status }: ComputeNodeBackup): boolean => status?.phase === 'Failed';

/** An early backup that works does not end the backoff, because the server would then be stopped again and again. */
export function findRetryWait(history: readonly ComputeNodeBackup[], nowMs: number): ComputeNodeBackup | undefined {
  const end = history.findIndex(({ spec, status }) => spec.atStop?.when === 'After' && status?.snapshot);
  const failures = history.slice(0, end < 0 ? undefined : end).filter(hasFailed);
  const [last] = failures;
  const failedAtMs = parseTimestampMs(findCondition(last?.status?.conditions, 'Stalled')?.lastTransitionTime);
  return nowMs < failedAtMs + backoffMs(failures.length - 1, FIRST_RETRY_MS, MAX_RETRY_MS) ? last : undefined;
}

/** The name depends on the backup before it, so a cache that lags leads to the same name. */
export function buildAtStop(
  { namespace, claim, repository }: { namespace?: string; claim: string; repository?: string },
  atStop: { when: 'Before' | 'After'; server: RecordedServer },
  history: readonly ComputeNodeBackup[],
): ComputeNodeBackup {
  const { when, server } = atStop;
  const previous = history.find(({ spec }) => spec.atStop?.when === when)?.metadata.uid;
  const suffix = `-${when === 'After' ? 'stop' : 'early'}-${shortHash([claim, server.podUid, previous].join())}`;
  return {
    apiVersion: COMPUTE_API_VERSION,
    kind: COMPUTE_NODE_BACKUP.kind,
    metadata: {
      namespace,
      name: claim.slice(0, 63 - suffix.length).replace(/[-.]+$/, '') + suffix,
      labels: when === 'After' ? { [LOCK_LABEL]: 'all' } : undefined,
    },
    spec: { claim, repository, atStop },
  };
}

const create = (
  pod: Pod,
  claim: string,
  when: 'Before' | 'After',
  history: readonly ComputeNodeBackup[],
): StopWrite => {
  const { namespace, labels } = pod.metadata;
  const place = { namespace, claim, repository: labels?.[BACKUP_ON_STOP] };
  return { kind: 'create', backup: buildAtStop(place, { when, server: recordServer(pod, claim) }, history) };
};

export function planStop(pod: Pod, observation: StopObservation): StopWrite[] {
  if (!awaitsBackup(pod)) return [];
  if (isActive(pod)) return isServer(pod) ? planEarlyBackups(pod, observation) : [{ kind: 'release', pod }];
  const { nodeName } = pod.spec;
  // A lost node never reports the end of its pods.
  if (!isTerminal(pod) && nodeName && observation.isNodeReady(nodeName)) return [];
  const plans = hasWritten(pod) ? listOwnClaims(pod).map((claim) => planLastBackup(pod, claim, observation)) : [];
  return plans.every((plan) => plan === 'done') ? [{ kind: 'release', pod }] : plans.filter(Array.isArray).flat();
}

function planLastBackup(pod: Pod, claim: string, { listBackups, findClaim }: StopObservation): StopWrite[] | 'done' {
  const object = findClaim(claim);
  // No new pod can mount such a claim.
  if (object === undefined || isTerminating(object)) return 'done';
  const backups = listBackups(claim);
  const history = listAtStops(backups);
  const own = history.filter(({ spec }) => spec.atStop?.server.podUid === pod.metadata.uid);
  const last = own.filter(({ spec }) => spec.atStop?.when === 'After');
  if (last.some((backup) => lockOf(backup) === 'all')) return [];
  // A node that was lost has returned, and its server has saved since that copy began.
  const isOutdated = ({ status }: ComputeNodeBackup) =>
    isTerminal(pod) && status?.snapshot && !status.snapshot.world?.isAfterStop;
  if (!last.every(isOutdated)) return 'done';
  // The world is down, and would wait for its turn behind these.
  const late = own.filter((backup) => isOpen(backup) && backup.status?.phase !== 'Copying');
  const cancel = late.map((backup): StopWrite => ({ kind: 'delete', backup }));
  // A backup that has asked for the stop is its backup too. It begins only once no pod writes to the claim.
  const asked = backups.filter(({ spec }) => spec.stop !== undefined);
  const hasFollowed = ({ status }: ComputeNodeBackup): boolean =>
    parseTimestampMs(status?.completedAt ?? status?.restore?.startedAt) >
    parseTimestampMs(pod.metadata.creationTimestamp) + 1000;
  if (asked.some(hasFollowed)) return 'done';
  const isAwaited = asked.some((backup) => lockOf(backup) === 'all' && !isSettled(backup));
  return isAwaited ? cancel : [create(pod, claim, 'After', history), ...cancel];
}

function planEarlyBackups(pod: Pod, observation: StopObservation): StopWrite[] {
  const stored = earlyBackupOf(pod);
  if (stored === undefined) return [];
  const claims = listOwnClaims(pod);
  // After a rollback that has failed, the update to the older revision must not stop this server.
  const lock = observation.locks.find(
    (each) => each.spec.stop && lockOf(each) === 'only' && claims.includes(each.spec.claim ?? ''),
  );
  const problem = lock ? describeLock(lock).message : claims.length === 0 ? describeNoClaim(pod) : undefined;
  const isHeld = claims.some((claim) => observation.listBackups(claim).some(holdsGame));
  if (problem === undefined && (isHeld || stored === DONE))
    return isHeld && stored === DONE ? [{ kind: 'annotate', pod, result: REQUESTED }] : [];
  const plans = problem ? [{ result: problem }] : claims.map((claim) => planEarlyBackup(pod, claim, observation));
  const results = plans.map(({ result }) => result);
  const result = results.every((each) => each === DONE) ? DONE : results.find((each) => each && each !== DONE);
  const writes = plans.flatMap((plan) => ('write' in plan && plan.write) || []);
  return result === undefined || result === stored ? writes : [...writes, { kind: 'annotate', pod, result }];
}

function planEarlyBackup(
  pod: Pod,
  claim: string,
  { listBackups, findClaim, nowMs }: StopObservation,
): { result?: string; write?: StopWrite } {
  const backups = listBackups(claim);
  if (backups.some((backup) => lockOf(backup) === 'all')) return {};
  const history = listAtStops(backups);
  const own = history.find(({ spec }) => spec.atStop?.server.podUid === pod.metadata.uid);
  if (own && isOpen(own)) return { result: own.status?.blockedSince && describeFailure(own) };
  if (nowMs - parseTimestampMs(own?.status?.completedAt) < EARLY_VALID_MS) return { result: DONE };
  const failure = findRetryWait(history, nowMs);
  if (failure !== undefined) return { result: describeFailure(failure) };
  // No second pod can mount it.
  if (findClaim(claim)?.spec?.accessModes?.includes('ReadWriteOncePod')) return { result: DONE };
  return { write: create(pod, claim, 'Before', history) };
}

/** For the write `release`. */
export const buildReleasePatch = (pod: Pod): Record<string, unknown> => ({
  metadata: planBackupKeys(pod, undefined, () => false),
});
