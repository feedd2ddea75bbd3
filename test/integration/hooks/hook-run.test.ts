/**
 * Tests HookRuns end to end with a real API server, Temporal server and HTTP server, including user edits.
 */

import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { readResult } from '../../../core/util/run-result.ts';
import type { Metric } from '../../../crds/metric.ts';
import { eventually } from '../../support/eventually.ts';
import { readNotes } from '../../support/notes.ts';
import { NAMESPACE } from '../../support/test-cluster.ts';
import { HookFixture } from './fixture.ts';
import { extractHistoryText } from './history-text.ts';

let fixture: HookFixture;

beforeAll(async () => {
  fixture = await HookFixture.open();
});

afterAll(() => fixture.close());

const STEP = { kind: 'GameDeployment', name: 'lobby' };
const CANARY = { 'hookrun-type': 'canary-step', 'canary-step-index': '1', 'workload-revision': 'lobby-2' };

const metric = (path: string, fields: Partial<Metric> = {}): Metric => ({
  name: 'webtest',
  successCondition: 'asInt(result) > 30',
  provider: { web: { url: `${fixture.target.origin}${path}`, jsonPath: '{$.age}' } },
  ...fields,
});

describe('the result of a HookRun', () => {
  test('reaches the rollout of a canary step and appears in the status, columns, events and history', async () => {
    fixture.target.respond('/succeeds', (requestNumber) => (requestNumber < 3 ? { value: 12 } : { value: 45 }));
    const rollout = await fixture.startRollout();
    const handle = await fixture.start(
      'succeeds',
      { metrics: [metric('/succeeds', { interval: '100ms', successfulLimit: 1 })] },
      CANARY,
    );
    expect(await readResult(handle)).toMatchObject({
      phase: 'Successful',
      stepIndex: 1,
      revision: 'lobby-2',
      workload: { kind: 'GameDeployment', name: 'lobby' },
    });
    const measured = [
      'metric `webtest` Successful: measured `45`, against successCondition `asInt(result) > 30` (2 of 3 measurements failed)',
      expect.stringMatching(/^metric `webtest` query: `GET http:\/\/127\.0\.0\.1:\d+\/succeeds`$/),
    ];
    expect(await rollout.result()).toEqual([{ hookRun: 'succeeds', phase: 'Successful', message: '', measured }]);
    const { status } = await fixture.read('succeeds');
    expect(status?.metricResults?.[0]).toMatchObject({ phase: 'Successful', count: 3, failed: 2, successful: 1 });
    expect(await fixture.kubectl('get', 'hookrun', 'succeeds')).toMatch(/succeeds\s+Successful\s+webtest\s+45\s/);
    const expected = ['hookrun/succeeds', 'metric webtest: Successful', 'hook run: Successful'];
    await eventually('the events are recorded', () => fixture.kubectl('get', 'events'), {
      until: (text) => expected.every((part) => text.includes(part)),
    });
    expect(await fixture.temporal('workflow', 'describe', '-w', `hookrun/${NAMESPACE}/succeeds`)).toContain(
      `HookRun ${NAMESPACE}/succeeds`,
    );
    await fixture.replay(handle);
  });

  test('is Failed in both the object and the workflow if a metric fails', async () => {
    fixture.target.respond('/fails', () => ({ value: 12 }));
    const handle = await fixture.start('fails', { metrics: [metric('/fails')] });
    await expect(handle.result()).rejects.toHaveProperty(
      'cause.message',
      expect.stringMatching(/^HookRun fails is Failed/),
    );
    expect(await readResult(handle)).toMatchObject({
      phase: 'Failed',
      message: 'webtest is 12, must be above 30',
    });
    expect((await fixture.read('fails')).status?.metricResults?.[0]?.measurements?.[0]?.value).toBe('12');
    expect(await readNotes(handle)).toEqual([
      'metric `webtest` Failed: measured `12`, against successCondition `asInt(result) > 30`',
      expect.stringMatching(/^metric `webtest` query: `GET .*\/fails`$/),
      'Failed, HookRun `fails`: `webtest is 12, must be above 30`',
    ]);
    // The notes are written in the task that closes the run, so they add no task.
    const events = (await handle.fetchHistory()).events ?? [];
    expect(events.filter((event) => event.workflowTaskCompletedEventAttributes)).toHaveLength(2);
    await fixture.replay(handle);
  });

  test('is Error with the field path and the option if exec hooks are disabled', async () => {
    const exec = { name: 'm', provider: { exec: { command: ['true'] } } };
    const handle = await fixture.start('unable', { metrics: [exec], args: [{ name: 'PodName', value: 'lobby-0' }] });
    const message = expect.stringMatching(/^spec\.metrics\[0\]\.provider\.exec: .*execHooks\.enabled.*--exec-hooks/);
    expect(await readResult(handle)).toMatchObject({ phase: 'Error', message });
    expect((await fixture.read('unable')).status).toMatchObject({ phase: 'Error', message });
  });

  test("keeps Secrets, arguments' values and measured text out of the histories of the hook and the rollout", async () => {
    const [token, argument, text] = ['from-a-secret', 'from-an-argument', 'from-the-server'];
    await fixture.kubectl('create', 'secret', 'generic', 'game', `--from-literal=token=${token}`);
    fixture.target.respond('/echo', () => ({ value: `${token} ${argument} ${text}` }));
    const headers = [{ key: 'X-Token', valueFrom: { secretKeyRef: { name: 'game', key: 'token' } } }];
    const web = (path: string) => ({ web: { url: `${fixture.target.origin}${path}`, jsonPath: '{$.age}', headers } });
    const metrics = [
      { name: 'echo', provider: web('/echo'), successCondition: 'result != "none"' },
      { name: 'missing', provider: web('/{{ args.key }}'), consecutiveErrorLimit: 0 },
    ];
    const rollout = await fixture.startRollout();
    const spec = { metrics, policy: 'Ordered', args: [{ name: 'key', value: argument }] };
    const handle = await fixture.start('private', spec, CANARY);
    await Promise.all([readResult(handle), rollout.result()]);
    const status = JSON.stringify((await fixture.read('private')).status);
    for (const part of [`*** ${argument} ${text}`, `/${argument})`]) expect(status).toContain(part);
    for (const history of await Promise.all([handle.fetchHistory(), rollout.fetchHistory()])) {
      const decoded = extractHistoryText(history);
      expect(decoded).toContain('/{{args.key}})');
      expect(decoded).toContain('metric `echo` Successful: measured a value that is not recorded');
      expect([token, argument, text].filter((value) => decoded.includes(value))).toEqual([]);
    }
  });

  test('does not change on a resync', async () => {
    fixture.target.respond('/again', () => ({ value: 45 }));
    await (await fixture.start('again', { metrics: [metric('/again')] })).result();
    const before = await fixture.read('again');
    expect(await (await fixture.wake('again', 'resync')).result()).toMatchObject({ phase: 'Successful' });
    expect((await fixture.read('again')).metadata.resourceVersion).toBe(before.metadata.resourceVersion);
    expect(fixture.target.requestCount('/again')).toBe(1);
  });
});

describe('user actions', () => {
  const waiting = (path: string) => ({ metrics: [metric(path, { interval: '1h', successfulLimit: 1 })] });
  const waitForMeasurement = (name: string) =>
    fixture.waitFor(name, 'is measured', ({ status }) => status?.metricResults?.[0]?.count === 1);

  test('shows the next measurement during a one-hour interval, and terminates immediately', async () => {
    fixture.target.respond('/hour', () => ({ value: 12 }));
    const handle = await fixture.start('hour', waiting('/hour'));
    const { status } = await waitForMeasurement('hour');
    const described = await eventually(
      'the pending activity shows the next measurement time',
      () => fixture.temporal('workflow', 'describe', '-w', handle.workflowId),
      { until: (text) => text.includes('the next is at') },
    );
    expect(described).toContain('webtest is 12, must be above 30; measured once so far');
    expect(await fixture.temporal('workflow', 'metadata', '-w', handle.workflowId)).toContain(
      '- `webtest`: Running, 1 measured',
    );
    const line = /hour\s+Running\s+webtest\s+12\s+(\S+)/.exec(await fixture.kubectl('get', 'hookruns', 'hour'));
    expect(Date.parse(line?.[1] ?? '')).toBeGreaterThan(Date.parse(status?.startedAt ?? '') + 3_000_000);
    const patch = '{"spec":{"terminate":true}}';
    await fixture.kubectl('patch', 'hookrun', 'hour', '--type', 'merge', '-p', patch);
    await fixture.wake('hour', 'changed');
    expect(await readResult(handle)).toMatchObject({ phase: 'Terminated' });
    expect((await fixture.read('hour')).status?.metricResults?.[0]?.phase).toBe('Terminated');
    await fixture.replay(handle);
  });

  test('ends the workflow when a waiting HookRun is deleted', async () => {
    fixture.target.respond('/deleted', () => ({ value: 12 }));
    const handle = await fixture.start('deleted', waiting('/deleted'));
    const run = await waitForMeasurement('deleted');
    await fixture.kubectl('delete', 'hookrun', 'deleted');
    await fixture.wake('deleted', 'deleted', run);
    expect(await readResult(handle)).toEqual({ phase: 'Gone' });
    expect((await readNotes(handle)).at(-1)).toBe('Deleted without a result, HookRun `deleted`');
  });

  test('signals the rollout when the HookRun of a canary step is deleted', async () => {
    fixture.target.respond('/gone', () => ({ value: 12 }));
    const rollout = await fixture.startRollout();
    const handle = await fixture.start('gone', waiting('/gone'), CANARY, { step: STEP });
    const run = await waitForMeasurement('gone');
    await fixture.kubectl('delete', 'hookrun', 'gone');
    await fixture.wake('gone', 'deleted', run);
    const message = 'it was deleted before it finished';
    expect(await rollout.result()).toEqual([{ hookRun: 'gone', phase: 'Gone', message }]);
    expect(await readResult(handle)).toEqual({ phase: 'Gone' });
    await fixture.replay(handle);
  });

  test('signals the rollout when the HookRun of a canary step was deleted before its workflow started', async () => {
    const rollout = await fixture.startRollout();
    const handle = await fixture.wake('unseen', 'deleted', { metadata: { name: 'unseen', uid: '' } }, { step: STEP });
    expect(await rollout.result()).toMatchObject([{ hookRun: 'unseen', phase: 'Gone' }]);
    expect(await readResult(handle)).toEqual({ phase: 'Gone' });
  });

  test('signals Gone to the rollout when the HookRun of a canary step is recreated', async () => {
    fixture.target.respond('/first', () => ({ value: 12 }));
    fixture.target.respond('/other', () => ({ value: 45 }));
    const rollout = await fixture.startRollout();
    const handle = await fixture.start('renamed', waiting('/first'), CANARY, { step: STEP });
    await waitForMeasurement('renamed');
    await fixture.kubectl('delete', 'hookrun', 'renamed');
    await fixture.create('renamed', { metrics: [metric('/other')] });
    await fixture.wake('renamed', 'added');
    expect(await rollout.result()).toMatchObject([{ hookRun: 'renamed', phase: 'Gone' }]);
    expect(await readResult(handle)).toMatchObject({ phase: 'Successful' });
  });

  test('measures a HookRun that is recreated with the same name', async () => {
    fixture.target.respond('/twice', () => ({ value: 12 }));
    fixture.target.respond('/second', () => ({ value: 45 }));
    const first = await fixture.start('twice', waiting('/twice'));
    const old = await waitForMeasurement('twice');
    await fixture.kubectl('delete', 'hookrun', 'twice');
    await fixture.create('twice', { metrics: [metric('/second')] });
    await fixture.wake('twice', 'added');
    expect(await first.result()).toMatchObject({ phase: 'Successful', name: 'twice' });
    expect((await readNotes(first)).at(-1)).toMatch(/^Successful after \d+[sm], HookRun `twice`$/);
    expect((await fixture.read('twice')).metadata.uid).not.toBe(old.metadata.uid);
    expect(fixture.target.requestCount('/second')).toBe(1);
  });

  test('keeps waiting without measuring again when a reconcile request changes nothing', async () => {
    fixture.target.respond('/resyncs', () => ({ value: 12 }));
    const handle = await fixture.start('resyncs', waiting('/resyncs'));
    await waitForMeasurement('resyncs');
    for (let sent = 0; sent < 5; sent += 1) await fixture.wake('resyncs', 'resync');
    await eventually('all signals are in the history', () => handle.fetchHistory(), {
      until: ({ events = [] }) =>
        (events ?? []).filter((event) => event.workflowExecutionSignaledEventAttributes).length === 6,
    });
    // The activity attempt that reports the wait may start after the status write.
    await eventually(
      'the activity is still waiting',
      () => fixture.temporal('workflow', 'describe', '-w', handle.workflowId),
      {
        until: (text) => text.includes('measured once so far'),
      },
    );
    expect(fixture.target.requestCount('/resyncs')).toBe(1);
    await handle.terminate();
  });
});
