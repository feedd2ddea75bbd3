import { beforeEach, describe, expect, test, vi } from 'vitest';
import type { KubernetesObject } from '../crds/kubernetes.ts';
import { ApiError, type ApiErrorReason } from './errors.ts';
import { type EventNote, eventSuffix, microTime, truncateUtf8 } from './event-format.ts';
import { createEventRecorder } from './event-recorder.ts';

const note: EventNote = {
  regarding: { apiVersion: 'v1', kind: 'Pod', name: 'a', namespace: 'n', uid: 'u' },
  type: 'Normal',
  reason: 'Paused',
  action: 'Pause',
  note: 'paused',
};

/** The fake client fails once for each entry in `failures`, then succeeds. */
function setUp(failures: ApiErrorReason[] = [], capacity = 10) {
  const written: string[] = [];
  const errors: unknown[] = [];
  const attempt = (operation: string) => {
    const reason = failures.shift();
    if (reason !== undefined) throw new ApiError(reason, { reason, status: STATUS[reason], sent: true });
    written.push(operation);
  };
  const client = {
    create: async (_type: unknown, object: KubernetesObject & { message?: string; series?: { count: number } }) => {
      attempt(`create ${object.message} ${object.series?.count ?? 1}`);
      return object;
    },
    patch: async (_type: unknown, _ref: unknown, patch: { body: { series: { count: number } } }) => {
      attempt(`patch ${patch.body.series.count}`);
      return {};
    },
  };
  const recorder = createEventRecorder({
    client: client as never,
    controller: 'c',
    instance: 'i',
    capacity,
    onWriteError: (error) => errors.push(error),
  });
  return { recorder, written, problems: errors };
}

const STATUS: Partial<Record<ApiErrorReason, number>> = { unavailable: 503, forbidden: 403, notFound: 404 };

beforeEach(() => {
  vi.useFakeTimers();
  return () => vi.useRealTimers();
});

describe('a repeated event', () => {
  test('is written at most every 5 s', async () => {
    const { recorder, written } = setUp();
    for (let second = 0; second < 12; second += 1) {
      recorder.record(note);
      await vi.advanceTimersByTimeAsync(1_000);
    }
    expect(written).toEqual(['create paused 1', 'patch 5', 'patch 10']);
  });

  test('starts a new series after 10 idle minutes', async () => {
    const { recorder, written } = setUp();
    recorder.record(note);
    await vi.advanceTimersByTimeAsync(10 * 60_000);
    recorder.record(note);
    await vi.advanceTimersByTimeAsync(0);
    expect(written).toEqual(['create paused 1', 'create paused 1']);
  });

  test('is created again if it has expired in the cluster', async () => {
    const failures: ApiErrorReason[] = [];
    const { recorder, written, problems: errors } = setUp(failures);
    recorder.record(note);
    await recorder.flush();
    failures.push('notFound');
    recorder.record(note);
    await recorder.flush();
    expect([written, errors]).toEqual([['create paused 1', 'create paused 1'], []]);
  });
});

describe('write errors', () => {
  test('retries transient errors', async () => {
    const { recorder, written, problems: errors } = setUp(['unavailable', 'network']);
    recorder.record(note);
    await vi.advanceTimersByTimeAsync(10_000);
    expect([written, errors]).toEqual([['create paused 1'], []]);
  });

  test('drops the event after four attempts', async () => {
    const { recorder, written, problems: errors } = setUp(['unavailable', 'unavailable', 'unavailable', 'unavailable']);
    recorder.record(note);
    await vi.advanceTimersByTimeAsync(60_000);
    expect([written, errors]).toEqual([[], [expect.objectContaining({ reason: 'unavailable' })]]);
  });

  test('reports a permanent error immediately and continues with other events', async () => {
    const { recorder, written, problems: errors } = setUp(['forbidden']);
    recorder.record(note);
    recorder.record({ ...note, note: 'resumed' });
    await vi.advanceTimersByTimeAsync(0);
    expect(written).toEqual(['create resumed 1']);
    expect(errors).toMatchObject([{ reason: 'forbidden' }]);
  });

  test('treats AlreadyExists after a lost response as success', async () => {
    const { recorder, written, problems: errors } = setUp(['network', 'alreadyExists']);
    recorder.record(note);
    await vi.advanceTimersByTimeAsync(10_000);
    expect([written, errors]).toEqual([[], []]);
  });
});

test('drops and counts events when the queue is full', async () => {
  const { recorder, written } = setUp([], 3);
  for (let i = 0; i < 5; i += 1) recorder.record({ ...note, note: `note ${i}` });
  expect(recorder.dropped).toBe(2);
  await recorder.flush();
  expect(written).toHaveLength(3);
  recorder.record(note);
  expect(recorder.dropped).toBe(2);
});

test('flush returns false on timeout', async () => {
  const { recorder } = setUp();
  recorder.record(note);
  await vi.advanceTimersByTimeAsync(0);
  expect(await recorder.flush()).toBe(true);
  const stuck = createEventRecorder({
    client: { create: () => new Promise(() => undefined), patch: () => new Promise(() => undefined) },
    controller: 'c',
    instance: 'i',
  });
  stuck.record(note);
  const flushed = stuck.flush(1_000);
  await vi.advanceTimersByTimeAsync(1_000);
  expect(await flushed).toBe(false);
});

test('event names sort in recording order', () => {
  const at = (ms: number, order: number) => eventSuffix(new Date(1_796_000_000_000 + ms), order, 'ffff');
  const inOrder = [at(0, 9), at(0, 10), at(1, 0), at(16, 11)];
  expect(inOrder.toSorted()).toEqual(inOrder);
});

test('microTime has six fractional digits', () => {
  expect(microTime(new Date('2026-01-02T03:04:05.678Z'))).toBe('2026-01-02T03:04:05.678000Z');
});

test.each([
  ['keeps a short string', 'abc', 3, 'abc'],
  ['truncates a long string', 'abcdefgh', 6, 'abc…'],
  ['does not split a multi-byte character', 'äöü', 5, 'ä…'],
  ['does not split a surrogate pair', '😀😀', 7, '😀…'],
])('truncateUtf8 %s', (_title, text, limit, want) => {
  expect(truncateUtf8(text, limit)).toBe(want);
});
