import { describe, expect, it } from 'vitest';
import { apiError } from '../../test/support/fixtures/fake-cluster.ts';
import { aPod } from '../../test/support/fixtures/pods.ts';
import {
  classifyWriteError,
  type ReadBackResult,
  resolveCreateOutcome,
  resolveDeleteOutcome,
  resolvePatchOutcome,
  type WriteFailure,
  type WriteOutcome,
} from './write-outcome.ts';

const indeterminate: WriteFailure = { kind: 'indeterminate' };
const conflict: WriteFailure = { kind: 'conflict' };
const invalid: WriteFailure = { kind: 'invalid', message: 'no' };
const rejected: WriteFailure = { kind: 'refused', message: 'no' };
const unsent: WriteFailure = { kind: 'unsent' };

const same = aPod('r1', 'lobby-a').build();
const newer = aPod('r1', 'lobby-a')
  .with((pod) => Object.assign(pod.metadata, { resourceVersion: '200' }))
  .build();
const patched = aPod('r2', 'lobby-a')
  .with((pod) => Object.assign(pod.metadata, { resourceVersion: '200' }))
  .build();
const another = aPod('r1', 'lobby-a')
  .with((pod) => Object.assign(pod.metadata, { uid: 'uid-2' }))
  .build();
const terminating = aPod('r1', 'lobby-a')
  .with((pod) => Object.assign(pod.metadata, { resourceVersion: '200', deletionTimestamp: 'now' }))
  .build();

const resultOf = (outcome: WriteOutcome): string => outcome.result;

describe('classifyWriteError', () => {
  it.each([
    ['connection refused', apiError('network', 'refused', false), 'unsent'],
    ['no response', apiError('network'), 'indeterminate'],
    ['a timeout', apiError('timeout'), 'indeterminate'],
    ['a 500', apiError('unavailable'), 'indeterminate'],
    ['an error that is not an ApiError', new TypeError('what'), 'indeterminate'],
    ['409', apiError('conflict'), 'conflict'],
    ['AlreadyExists', apiError('alreadyExists'), 'conflict'],
    ['404', apiError('notFound'), 'conflict'],
    ['422', apiError('invalid'), 'invalid'],
    ['403', apiError('forbidden'), 'refused'],
    ['429', apiError('tooManyRequests'), 'refused'],
  ])('%s', (_title, error, want) => {
    expect(classifyWriteError(error).kind).toBe(want);
  });
});

describe('resolvePatchOutcome', () => {
  const isDone = (pod: { metadata: { labels?: Record<string, string> } }) =>
    pod.metadata.labels?.['controller-revision-hash'] === 'r2';

  it.each<[string, WriteFailure, ReadBackResult, WriteOutcome['result']]>([
    ['a rejection needs no read', rejected, 'unreadable', 'refused'],
    ['never sent', unsent, 'unreadable', 'moved'],
    ['409 and the pod cannot be read', conflict, 'unreadable', 'moved'],
    ['409 and the pod is gone', conflict, 'none', 'gone'],
    ['409 and another pod has the name', conflict, another, 'gone'],
    ['409 and the patch is already applied', conflict, patched, 'done'],
    ['409 and another writer changed the pod', conflict, newer, 'moved'],
    ['404 but the pod exists', conflict, same, 'moved'],
    ['422 because the UID differs', invalid, another, 'gone'],
    ['422 because of the body', invalid, same, 'refused'],
    ['422 and the pod cannot be read', invalid, 'unreadable', 'refused'],
    ['no response and the pod cannot be read', indeterminate, 'unreadable', 'unknown'],
    ['no response and the pod is unchanged, so the patch may still be committed', indeterminate, same, 'unknown'],
    ['no response and the patch is applied', indeterminate, patched, 'done'],
    ['no response and the pod has changed, so the patch cannot be committed', indeterminate, newer, 'moved'],
    ['no response and the pod is gone', indeterminate, 'none', 'gone'],
  ])('%s', (_title, failure, found, want) => {
    expect(resultOf(resolvePatchOutcome(failure, found, same, isDone))).toBe(want);
  });
});

describe('resolveDeleteOutcome', () => {
  it.each<[string, WriteFailure, ReadBackResult, WriteOutcome['result']]>([
    ['403', rejected, 'unreadable', 'refused'],
    ['never sent', unsent, 'unreadable', 'moved'],
    ['409 and the pod is terminating after an earlier delete', conflict, terminating, 'done'],
    ['409 and another writer changed the pod', conflict, newer, 'moved'],
    ['404', conflict, 'none', 'gone'],
    ['409 and another pod has the name', conflict, another, 'gone'],
    ['no response and the pod is unchanged', indeterminate, same, 'unknown'],
    ['no response and the pod is terminating', indeterminate, terminating, 'done'],
    ['no response and the pod has changed', indeterminate, newer, 'moved'],
    ['no response and the pod cannot be read', indeterminate, 'unreadable', 'unknown'],
  ])('%s', (_title, failure, found, want) => {
    expect(resultOf(resolveDeleteOutcome(failure, found, { uid: 'uid-lobby-a', resourceVersion: '100' }))).toBe(want);
  });

  it.each<[string, WriteFailure, ReadBackResult, WriteOutcome['result']]>([
    ['no response and the pod is still terminating', indeterminate, terminating, 'moved'],
    [
      'no response and the pod is unchanged, so the delete may still be committed',
      indeterminate,
      { ...terminating, ...same },
      'unknown',
    ],
    ['no response and the pod is gone', indeterminate, 'none', 'gone'],
  ])('force delete: %s', (_title, failure, found, want) => {
    const sent = { uid: 'uid-lobby-a', resourceVersion: '100', force: true } as const;
    expect(resultOf(resolveDeleteOutcome(failure, found, sent))).toBe(want);
  });
});

describe('resolveCreateOutcome', () => {
  it.each<[string, WriteFailure, ReadBackResult, boolean, WriteOutcome['result']]>([
    ['quota', rejected, 'unreadable', false, 'refused'],
    ['422', invalid, 'unreadable', false, 'refused'],
    ['never sent', unsent, 'unreadable', false, 'moved'],
    ['AlreadyExists and the pod matches', conflict, same, true, 'done'],
    ['AlreadyExists and the pod does not match', conflict, same, false, 'taken'],
    ['a conflict inside the API server', conflict, 'none', false, 'moved'],
    ['no response and the pod does not exist yet', indeterminate, 'none', false, 'unknown'],
    ['no response and the pod exists', indeterminate, same, true, 'done'],
    ['no response and the pod cannot be read', indeterminate, 'unreadable', false, 'unknown'],
  ])('%s', (_title, failure, found, isExpectedPod, want) => {
    expect(resultOf(resolveCreateOutcome(failure, found, () => isExpectedPod))).toBe(want);
  });
});
