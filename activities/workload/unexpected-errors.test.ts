import { expect, test } from 'vitest';
import type { GameDeployment } from '../../crds/game-deployment.ts';
import type { EventNote } from '../../kubernetes/event-format.ts';
import { apiError } from '../../test/support/fixtures/fake-cluster.ts';
import { anAttempt, KEY, PodActivityFixture } from '../../test/support/fixtures/pod-activities.ts';
import { NotYetError } from '../not-yet-error.ts';
import { recordAndObserve } from '../revisions/record-and-observe.ts';
import { report } from './report.ts';
import type { ReportRequest } from './types.ts';
import { reportingUnexpected } from './unexpected-errors.ts';

function setUp() {
  const fixture = new PodActivityFixture({ replicas: 0 });
  const notes: EventNote[] = [];
  const ports = { ...fixture.ports, recorder: { record: (note: EventNote) => void notes.push(note) } };
  const fail = (error: Error, { signal } = anAttempt()) =>
    expect(reportingUnexpected(ports, KEY, signal, () => Promise.reject(error))).rejects.toBe(error);
  const stalled = () =>
    fixture.cluster
      .all<GameDeployment>('gamedeployments')[0]
      ?.status?.conditions?.find(({ type }) => type === 'Stalled');
  return { fixture, ports, notes, fail, stalled };
}

test('an unexpected error is reported once, and the next status removes it', async () => {
  const { fixture, ports, notes, fail, stalled } = setUp();
  await fail(new TypeError('x is not iterable'));
  await fail(new TypeError('y is not iterable'));
  expect(stalled()).toMatchObject({ reason: 'ReconcileFailed', message: expect.stringContaining('x is not iterable') });
  expect(notes).toMatchObject([{ type: 'Warning', reason: 'ReconcileFailed' }]);

  const rest = {
    updateRevision: 'r2',
    stableRevision: 'r2',
    view: null,
    moving: false,
    consumedResume: [],
    events: [],
  };
  await report(ports, { ...fixture.observeRequest(), ...rest } as ReportRequest, anAttempt());
  expect(stalled()).toBeUndefined();
});

test('an error that passes by itself, or that ends a canceled attempt, is not reported', async () => {
  const { fail, stalled } = setUp();
  for (const error of [apiError('unavailable'), new NotYetError(), new DOMException('late', 'TimeoutError')])
    await fail(error);
  const canceled = anAttempt();
  canceled.cancel();
  await fail(new Error('canceled'), canceled);
  expect(stalled()).toBeUndefined();
});

test('the caller gets its own error if the status cannot be written', async () => {
  const { fixture, fail, stalled } = setUp();
  fixture.cluster.fail({ verb: 'replaceStatus', error: apiError('conflict') });
  await fail(new TypeError('first'));
  expect(stalled()).toBeUndefined();
  await fail(new TypeError('second'));
  expect(stalled()?.message).toContain('second');
});

test('a dry run that keeps failing with a server error is reported', async () => {
  const { fixture, ports, stalled } = setUp();
  const error = apiError('unavailable', 'failed calling webhook "sidecars.example.com"');
  fixture.cluster.fail({ verb: 'create', plural: 'pods', error, times: 2 });
  const request = { key: KEY, uid: fixture.owner.uid, fence: { written: {}, gone: [] } };
  await expect(recordAndObserve(ports, request, anAttempt(4))).rejects.toBe(error);
  expect(stalled()).toBeUndefined();
  await expect(recordAndObserve(ports, request, anAttempt(5))).rejects.toBe(error);
  expect(stalled()?.message).toContain('sidecars.example.com');
});
