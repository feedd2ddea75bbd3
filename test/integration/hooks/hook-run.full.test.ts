/** HookRuns that outlast their TTL, their worker or the API server. */

import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { readResult } from '../../../core/util/run-result.ts';
import type { Metric } from '../../../crds/metric.ts';
import { eventually } from '../../support/eventually.ts';
import { HookFixture } from './fixture.ts';

let fixture: HookFixture;

beforeAll(async () => {
  fixture = await HookFixture.open(['kube-apiserver']);
});

afterAll(() => fixture.close());

const metric = (path: string, fields: Partial<Metric> = {}): Metric => ({
  name: 'webtest',
  successCondition: 'asInt(result) > 30',
  provider: { web: { url: `${fixture.target.origin}${path}`, jsonPath: '{$.age}' } },
  ...fields,
});

describe('ttlSecondsAfterFinished', () => {
  test('deletes the HookRun after the TTL and keeps the result in the workflow', async () => {
    fixture.target.respond('/brief', () => ({ value: 45 }));
    await fixture.create('brief', { metrics: [metric('/brief')], ttlSecondsAfterFinished: 5 });
    // The finalizer keeps the object, so that it shows when it was deleted.
    await fixture.kubectl('patch', 'hookrun', 'brief', '--type=merge', '-p={"metadata":{"finalizers":["test/keep"]}}');
    const handle = await fixture.wake('brief', 'added');
    expect(await readResult(handle)).toMatchObject({ phase: 'Successful', deleteAt: expect.any(String) });
    const { metadata, status } = await fixture.read('brief');
    const secondsOf = (time = '') => Math.floor(Date.parse(time) / 1_000);
    expect(secondsOf(metadata.deletionTimestamp)).toBeGreaterThanOrEqual(secondsOf(status?.finishedAt) + 5);
    // The run stays open, so the timers of its two notes fire, in one workflow task or two.
    expect(await fixture.replay(handle)).toBeLessThanOrEqual(30);
  });

  test('keeps the result if a user deletes the HookRun before the TTL expires', async () => {
    fixture.target.respond('/early', () => ({ value: 12 }));
    const handle = await fixture.start('early', { metrics: [metric('/early')], ttlSecondsAfterFinished: 3600 });
    const run = await fixture.waitFor('early', 'has finished', ({ status }) => status?.phase === 'Failed');
    await fixture.kubectl('delete', 'hookrun', 'early');
    await fixture.wake('early', 'deleted', run);
    expect(await readResult(handle)).toMatchObject({ phase: 'Failed' });
    await fixture.replay(handle);
  });

  test('keeps the HookRun if a user removes the TTL', async () => {
    fixture.target.respond('/longer', () => ({ value: 45 }));
    const handle = await fixture.start('longer', { metrics: [metric('/longer')], ttlSecondsAfterFinished: 3600 });
    await fixture.waitFor('longer', 'has finished', ({ status }) => status?.phase === 'Successful');
    const described = await eventually(
      'the pending activity shows the deletion time',
      () => fixture.temporal('workflow', 'describe', '-w', handle.workflowId),
      { until: (text) => text.includes('will be deleted at') },
    );
    expect(described).toContain('expireHookRun');
    const patch = '{"spec":{"ttlSecondsAfterFinished":null}}';
    await fixture.kubectl('patch', 'hookrun', 'longer', '--type', 'merge', '-p', patch);
    await fixture.wake('longer', 'changed');
    expect(await readResult(handle)).toMatchObject({ phase: 'Successful' });
    expect((await fixture.read('longer')).status?.phase).toBe('Successful');
    await fixture.replay(handle);
  });
});

test('a long wait gets a long heartbeat timeout, and its termination does not wait for that', async () => {
  fixture.target.respond('/long', () => ({ value: 12 }));
  const spec = { metrics: [metric('/long', { interval: '15s', successfulLimit: 1 })] };
  await fixture.create('long', spec, { 'hookrun-type': 'pre-delete-step' });
  const status = { phase: 'Running', startedAt: new Date(Date.now() - 120_000).toISOString() };
  await fixture.kubectl(
    'patch',
    'hookrun',
    'long',
    '--subresource=status',
    '--type=merge',
    '-p',
    JSON.stringify({ status }),
  );
  const handle = await fixture.wake('long', 'added');
  const listTimeouts = async (): Promise<number[]> =>
    ((await handle.fetchHistory()).events ?? []).flatMap(({ activityTaskScheduledEventAttributes: scheduled }) =>
      scheduled ? Number(scheduled.heartbeatTimeout?.seconds) : [],
    );
  await eventually('the second activity is scheduled', listTimeouts, { until: ({ length }) => length === 2 });
  await fixture.kubectl('patch', 'hookrun', 'long', '--type=merge', '-p={"spec":{"terminate":true}}');
  await fixture.wake('long', 'changed');
  await readResult(handle);
  expect(await listTimeouts()).toEqual([10, 90, 10]);
  await fixture.replay(handle);
});

describe('crashes and restarts', () => {
  /** Fails on exactly the 30th failed measurement, so tests can compare requests with counted measurements. */
  const counting = (path: string) => ({
    metrics: [metric(path, { interval: '500ms', count: 30, failureLimit: 29 })],
  });

  test('counts nothing twice and repeats few requests when a polling worker is killed', async () => {
    fixture.target.respond('/killed', () => ({ value: 12 }));
    const handle = await fixture.start('killed', counting('/killed'));
    await eventually('polling has started', () => fixture.target.requestCount('/killed') >= 4);
    await fixture.stopHookWorker('SIGKILL');
    await fixture.startHookWorker();
    expect(await readResult(handle)).toMatchObject({ phase: 'Failed' });
    const result = (await fixture.read('killed')).status?.metricResults?.[0];
    expect(result).toMatchObject({ count: 30, failed: 30 });
    expect(fixture.target.requestCount('/killed')).toBeGreaterThanOrEqual(30);
    // Measurements not yet saved in a heartbeat (at most every 8 s) or in the status (every 10 s) are repeated.
    expect(fixture.target.requestCount('/killed')).toBeLessThanOrEqual(30 + 20);
  });

  test('keeps all measurements when a worker shuts down gracefully', async () => {
    fixture.target.respond('/stopped', () => ({ value: 12 }));
    const handle = await fixture.start('stopped', counting('/stopped'));
    await eventually('polling has started', () => fixture.target.requestCount('/stopped') >= 4);
    await fixture.stopHookWorker('SIGTERM');
    await fixture.startHookWorker();
    expect(await readResult(handle)).toMatchObject({ phase: 'Failed' });
    expect(fixture.target.requestCount('/stopped')).toBeLessThanOrEqual(31);
  });

  test('keeps polling while the API server is down', async () => {
    fixture.target.respond('/outage', (requestNumber) => (requestNumber < 8 ? { value: 12 } : { value: 45 }));
    const spec = { metrics: [metric('/outage', { interval: '500ms', successfulLimit: 1 })] };
    const handle = await fixture.start('outage', spec);
    await eventually('polling has started', () => fixture.target.requestCount('/outage') >= 2);
    await fixture.stack.process('kube-apiserver').kill();
    // This happens before the next status write is due, 10 s after the last. From then on, polling backs off.
    await eventually('the success was measured', () => fixture.target.requestCount('/outage') >= 8);
    await fixture.stack.process('kube-apiserver').start();
    expect(await readResult(handle)).toMatchObject({ phase: 'Successful' });
    expect(await fixture.read('outage')).toMatchObject({ status: { phase: 'Successful' } });
    // The result was reached before it could be written, and is not measured again.
    expect(fixture.target.requestCount('/outage')).toBe(8);
  });
});
