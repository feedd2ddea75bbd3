/**
 * Determines the outcome of a failed pod write from the client error and a follow-up read. writes.ts sends the
 * requests. The `result` values are also metric label values, so they must not change.
 */
import type { Pod } from '../../crds/kubernetes.ts';
import { ApiError, isOutcomeUnknown } from '../../kubernetes/errors.ts';

export type WriteOutcome =
  /** This write, or an identical earlier one, was committed. */
  | { result: 'done'; pod?: Pod }
  /** The pod no longer exists. */
  | { result: 'gone' }
  /**
   * Skipped: the write was not sent, or another writer changed the pod to `pod` first. It can no longer be committed.
   * `isUnsent` marks a create that the API server never processed.
   */
  | { result: 'moved'; pod?: Pod; isUnsent?: true }
  /** The name is taken by `pod`, which is not the pod that was to be created. */
  | { result: 'taken'; pod: Pod }
  | { result: 'refused'; message: string }
  /** The write may have been committed, or may still be. */
  | { result: 'unknown' };

/** A failed write, classified by its error alone. */
export type WriteFailure =
  /** Definitely not sent. */
  | { kind: 'unsent' }
  /** Definitely not committed: Conflict, AlreadyExists or NotFound. */
  | { kind: 'conflict' }
  /** 422: the body is invalid, or its UID does not match. */
  | { kind: 'invalid'; message: string }
  | { kind: 'refused'; message: string }
  /** No response, or a response that does not show whether etcd committed the write. */
  | { kind: 'indeterminate' };

export function classifyWriteError(error: unknown): WriteFailure {
  if (error instanceof ApiError && !error.sent) return { kind: 'unsent' };
  if (!(error instanceof ApiError) || isOutcomeUnknown(error)) return { kind: 'indeterminate' };
  switch (error.reason) {
    case 'conflict':
    case 'alreadyExists':
    case 'notFound':
    case 'gone':
    case 'expired':
      return { kind: 'conflict' };
    case 'invalid':
      return { kind: 'invalid', message: error.message };
    default:
      return { kind: 'refused', message: error.message };
  }
}

/** The result of a consistent read after a failed write. `unreadable` if the read failed or was skipped. */
export type ReadBackResult = Pod | 'none' | 'unreadable';

/** `sent` is the pod version that was patched. `isDone` checks whether a pod shows the effect of the patch. */
export function resolvePatchOutcome(
  failure: WriteFailure,
  found: ReadBackResult,
  sent: Pod,
  isDone: (pod: Pod) => boolean,
): WriteOutcome {
  if (failure.kind === 'refused') return { result: 'refused', message: failure.message };
  if (found === 'unreadable') return resolveWithoutRead(failure);
  if (found === 'none' || found.metadata.uid !== sent.metadata.uid) return { result: 'gone' };
  if (isDone(found)) return { result: 'done', pod: found };
  if (failure.kind === 'invalid') return { result: 'refused', message: failure.message };
  return mayStillCommit(failure, found, sent.metadata.resourceVersion)
    ? { result: 'unknown' }
    : { result: 'moved', pod: found };
}

interface SentDelete {
  uid: string;
  resourceVersion: string;
  /** The pod was already terminating, so a deletionTimestamp does not show that this delete succeeded. */
  force?: true;
}

/** For a DELETE with UID and resourceVersion preconditions. */
export function resolveDeleteOutcome(
  failure: WriteFailure,
  found: ReadBackResult,
  { uid, resourceVersion, force }: SentDelete,
): WriteOutcome {
  if (failure.kind === 'refused') return { result: 'refused', message: failure.message };
  if (found === 'unreadable') return resolveWithoutRead(failure);
  if (found === 'none' || found.metadata.uid !== uid) return { result: 'gone' };
  const isDeleteAccepted = found.metadata.deletionTimestamp !== undefined && !force;
  if (isDeleteAccepted) return { result: 'done', pod: found };
  if (failure.kind === 'invalid') return { result: 'refused', message: failure.message };
  return mayStillCommit(failure, found, resourceVersion) ? { result: 'unknown' } : { result: 'moved', pod: found };
}

/** `isExpectedPod` checks that controller and revision match and that the pod is not terminating. */
export function resolveCreateOutcome(
  failure: WriteFailure,
  found: ReadBackResult,
  isExpectedPod: (pod: Pod) => boolean,
): WriteOutcome {
  if (failure.kind === 'refused' || failure.kind === 'invalid') return { result: 'refused', message: failure.message };
  if (failure.kind === 'unsent') return { result: 'moved', isUnsent: true };
  if (found === 'unreadable') return resolveWithoutRead(failure);
  if (found === 'none') return failure.kind === 'indeterminate' ? { result: 'unknown' } : { result: 'moved' };
  return isExpectedPod(found) ? { result: 'done', pod: found } : { result: 'taken', pod: found };
}

/** Whether reading the pod back can change the outcome. */
export const needsReadBack = (failure: WriteFailure): boolean =>
  failure.kind !== 'refused' && failure.kind !== 'unsent';

function resolveWithoutRead(failure: WriteFailure): WriteOutcome {
  if (failure.kind === 'indeterminate') return { result: 'unknown' };
  if (failure.kind === 'invalid') return { result: 'refused', message: failure.message };
  return { result: 'moved' };
}

/** A write without a response can only be committed on the resourceVersion it was sent for. */
function mayStillCommit(failure: WriteFailure, found: Pod, resourceVersion: string | undefined): boolean {
  return failure.kind === 'indeterminate' && found.metadata.resourceVersion === resourceVersion;
}
