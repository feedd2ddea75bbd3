/** Each kind of task has its own record of failures and its own backoff. */
import type { RepositoryStatus, TaskFailure } from '../../../crds/compute/compute-backup-repository.ts';
import type { Cause } from '../../cause.ts';
import { MAX_MESSAGE_LENGTH } from '../../cause.ts';
import { backoffMs } from '../../util/backoff.ts';
import { truncateText } from '../../util/truncate.ts';
import { ageMs, HOUR_MS, MINUTE_MS, type Repository } from './observation.ts';

type Attempt = Pick<TaskFailure, 'kind' | 'request'>;

/** A `Prune` or `Verify` holds up backups and can download much, so it is retried rarely. */
const BACKOFF: Record<TaskFailure['kind'], [firstMs: number, maxMs: number]> = {
  List: [5_000, 5 * MINUTE_MS],
  Unlock: [5_000, 5 * MINUTE_MS],
  Prune: [MINUTE_MS, 6 * HOUR_MS],
  Verify: [5 * MINUTE_MS, 24 * HOUR_MS],
};

export const findFailure = ({ failures }: RepositoryStatus, kind: TaskFailure['kind']): TaskFailure | undefined =>
  failures?.find((failure) => failure.kind === kind);

export function withoutFailures(status: RepositoryStatus, ...kinds: TaskFailure['kind'][]): RepositoryStatus {
  const failures = status.failures?.filter(({ kind }) => !kinds.includes(kind));
  return { ...status, failures: failures?.length ? failures : undefined };
}

export function withFailure(
  status: RepositoryStatus,
  { kind, request }: Attempt,
  { reason, message }: Cause,
  nowMs: number,
): RepositoryStatus {
  const attempts = (findFailure(status, kind)?.attempts ?? 0) + 1;
  const at = new Date(nowMs).toISOString();
  const failure = { kind, request, attempts, at, reason, message: truncateText(message, MAX_MESSAGE_LENGTH) };
  return { ...status, failures: [...(withoutFailures(status, kind).failures ?? []), failure] };
}

/** True if a user has asked for something that has not failed yet. */
export const isNewRequest = (status: RepositoryStatus, { kind, request }: Attempt): boolean =>
  request !== undefined && request !== findFailure(status, kind)?.request;

export function isBackingOff({ metadata, status }: Repository, attempt: Attempt, nowMs: number): boolean {
  const failure = findFailure(status, attempt.kind);
  if (failure === undefined || isNewRequest(status, attempt)) return false;
  const [firstMs, maxMs] = BACKOFF[attempt.kind];
  // Secrets are not watched, and whoever sets up a repository is waiting for the next attempt.
  const isBeingSetUp = status.listedGeneration !== metadata.generation;
  return ageMs(failure.at, nowMs) < backoffMs(failure.attempts - 1, firstMs, isBeingSetUp ? MINUTE_MS : maxMs);
}
