/** Tests the event recorder against a real API server, which strictly validates timestamps and series. */
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { type EventNote, type KubernetesEvent, referenceTo } from '../../../kubernetes/event-format.ts';
import { createEventRecorder, type EventRecorder } from '../../../kubernetes/event-recorder.ts';
import { events, namespaces, pods } from '../../../kubernetes/resource-types.ts';
import { HANG_LIMIT_MS } from '../../support/hang-limit.ts';
import { NAMESPACE } from '../../support/test-cluster.ts';
import { type ApiServer, startApiServer } from './api-server.ts';
import { makePod } from './objects.ts';

let server: ApiServer;
let client: KubernetesClient;
let recorder: EventRecorder;
let errors: unknown[];
let note: EventNote;
let count = 0;

beforeAll(async () => {
  server = await startApiServer();
  ({ client } = server);
});

afterAll(() => server?.stop());

beforeEach(async () => {
  errors = [];
  const onWriteError = (error: unknown) => errors.push(error);
  recorder = createEventRecorder({
    client,
    controller: 'holdfast.dev/controller',
    instance: 'test',
    onWriteError,
  });
  const pod = await client.create(pods, makePod(`pod-${++count}`, NAMESPACE));
  const regarding = referenceTo({ ...pod, apiVersion: 'v1', kind: 'Pod' });
  note = { regarding, type: 'Normal', reason: 'Paused', action: 'Pause', note: 'paused at step 1' };
});

async function eventsOf(recorded: EventNote): Promise<KubernetesEvent[]> {
  const fieldSelector = `involvedObject.name=${recorded.regarding.name}`;
  const list = await client.list(events, { namespace: recorded.regarding.namespace ?? 'default', fieldSelector });
  return list.items as KubernetesEvent[];
}

test('writes an event once, with microsecond precision', async () => {
  recorder.record(note);
  expect(await recorder.flush(HANG_LIMIT_MS)).toBe(true);
  const found = await eventsOf(note);
  expect(found).toHaveLength(1);
  expect(found[0]).toMatchObject({ reason: 'Paused', message: 'paused at step 1', reportingInstance: 'test' });
  expect(found[0]?.eventTime).toMatch(/\.\d{6}Z$/);
  expect(found[0]?.lastTimestamp).toMatch(/:\d\dZ$/);
  expect(found[0]?.series).toBeUndefined();
});

test('increments the series count for a repeated event', async () => {
  recorder.record(note);
  await recorder.flush(HANG_LIMIT_MS);
  for (let i = 0; i < 4; i += 1) recorder.record(note);
  recorder.record({ ...note, note: 'paused at step 2' });
  expect(await recorder.flush(HANG_LIMIT_MS)).toBe(true);
  const counts = (await eventsOf(note)).map((event) => [event.message, event.series?.count]);
  expect(counts.sort()).toEqual([
    ['paused at step 1', 5],
    ['paused at step 2', undefined],
  ]);
});

test('updates lastTimestamp, which kubectl describe sorts by, for a repeated event', async () => {
  const early = new Date('2026-01-02T03:04:05.678Z');
  let at = early;
  const clock = { wall: () => at, monotonic: () => performance.now() };
  const clockedRecorder = createEventRecorder({
    client,
    controller: 'holdfast.dev/controller',
    instance: 'test',
    clock,
  });
  clockedRecorder.record(note);
  await clockedRecorder.flush(HANG_LIMIT_MS);
  at = new Date(early.getTime() + 60_000);
  clockedRecorder.record(note);
  await clockedRecorder.flush(HANG_LIMIT_MS);
  const [event] = await eventsOf(note);
  expect(event).toMatchObject({ firstTimestamp: '2026-01-02T03:04:05Z', lastTimestamp: '2026-01-02T03:05:05Z' });
});

test('counts repetitions that occur before the first write', async () => {
  for (let i = 0; i < 3; i += 1) recorder.record(note);
  expect(await recorder.flush(HANG_LIMIT_MS)).toBe(true);
  expect((await eventsOf(note)).map((event) => event.series?.count)).toEqual([3]);
});

test('recreates an event that was deleted', async () => {
  recorder.record(note);
  await recorder.flush(HANG_LIMIT_MS);
  const [first] = await eventsOf(note);
  await client.delete(events, first!.metadata);
  recorder.record(note);
  expect(await recorder.flush(HANG_LIMIT_MS)).toBe(true);
  expect(await eventsOf(note)).toHaveLength(1);
});

test('truncates a long note so that it is accepted', async () => {
  recorder.record({ ...note, note: 'ü'.repeat(5_000) });
  expect(await recorder.flush(HANG_LIMIT_MS)).toBe(true);
  expect(errors).toEqual([]);
  expect(await eventsOf(note)).toHaveLength(1);
});

test('writes an event for a cluster-scoped object to the default namespace', async () => {
  const namespace = await client.get(namespaces, { name: NAMESPACE });
  const regarding = referenceTo({ ...namespace, apiVersion: 'v1', kind: 'Namespace' });
  await client
    .create(namespaces, { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'default' } })
    .catch(() => undefined);
  recorder.record({ ...note, regarding });
  expect(await recorder.flush(HANG_LIMIT_MS)).toBe(true);
  expect(errors).toEqual([]);
  expect(await eventsOf({ ...note, regarding })).toHaveLength(1);
});

test('reports and drops an event that the API server rejects', async () => {
  recorder.record({ ...note, reason: '' });
  expect(await recorder.flush(HANG_LIMIT_MS)).toBe(true);
  expect(errors).toMatchObject([{ reason: 'invalid' }]);
});
