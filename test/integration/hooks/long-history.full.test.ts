/** A HookRun workflow with a long history continues as new without losing or repeating measurements. */

import { afterAll, beforeAll, expect, test } from 'vitest';
import { readResult } from '../../../core/util/run-result.ts';
import type { Metric } from '../../../crds/metric.ts';
import { eventually } from '../../support/eventually.ts';
import { HookFixture, type SignaledHookRun } from './fixture.ts';

let fixture: HookFixture;

beforeAll(async () => {
  fixture = await HookFixture.open();
});

afterAll(() => fixture.close());

const failing = (name: string, path: string, fields: Partial<Metric>): Metric => ({
  ...{ name, interval: '250ms', successCondition: 'asInt(result) > 30' },
  provider: { web: { url: `${fixture.target.origin}${path}`, jsonPath: '{$.age}' } },
  ...fields,
});

/**
 * Replays every run and returns their event counts. The first run is replayed last, so that the saved history ends in
 * continue-as-new.
 */
async function replayAllRuns(run: SignaledHookRun): Promise<number[]> {
  const lengths: number[] = [];
  for (const runId of (await fixture.runIdsOf(run)).toReversed()) lengths.push(await fixture.replay(run, runId));
  return lengths;
}

test('sends and counts each request once, across reconcile requests and ordered metrics', async () => {
  const maxHistoryEvents = 10;
  for (const path of ['/first', '/second']) fixture.target.respond(path, () => ({ value: 12 }));
  const metrics = [
    failing('first', '/first', { count: 60, failureLimit: 60 }),
    failing('second', '/second', { count: 60, failureLimit: 60 }),
  ];
  const spec = { policy: 'Ordered' as const, metrics };
  const handle = await fixture.start('long', spec, {}, { maxHistoryEvents });
  const end = readResult(handle);
  for (let requests = 20; requests < 120; requests += 20) {
    await eventually(`the target has received ${requests} requests`, () => totalRequests() >= requests);
    await fixture.wake('long', 'resync');
  }
  expect(await end).toMatchObject({ phase: 'Successful' });
  expect((await fixture.read('long')).status?.metricResults).toMatchObject([
    { name: 'first', count: 60, failed: 60 },
    { name: 'second', count: 60, failed: 60 },
  ]);
  expect([fixture.target.requestCount('/first'), fixture.target.requestCount('/second')]).toEqual([60, 60]);
  const lengths = await replayAllRuns(handle);
  expect(lengths.length).toBeGreaterThan(2);
  expect(Math.max(...lengths)).toBeLessThanOrEqual(2 * maxHistoryEvents + 6);
});

const totalRequests = () => fixture.target.requestCount('/first') + fixture.target.requestCount('/second');

test('finishes under constant reconcile requests and counts no measurement twice', async () => {
  const maxHistoryEvents = 10;
  fixture.target.respond('/signaled', (requestNumber) => ({ value: requestNumber < 40 ? 12 : 45 }));
  const spec = { metrics: [failing('signaled', '/signaled', { successfulLimit: 1 })] };
  const handle = await fixture.start('signaled', spec, {}, { maxHistoryEvents });
  const end = readResult(handle);
  let isFinished = false;
  void end.finally(() => {
    isFinished = true;
  });
  let signalCount = 0;
  while (!isFinished) {
    await fixture.wake('signaled', 'resync').catch(() => undefined);
    signalCount += 1;
  }
  expect(await end).toMatchObject({ phase: 'Successful' });
  expect(signalCount).toBeGreaterThan(10);
  const result = (await fixture.read('signaled')).status?.metricResults?.[0];
  expect(result).toMatchObject({ phase: 'Successful', successful: 1 });
  expect(result?.count).toBeLessThanOrEqual(fixture.target.requestCount('/signaled'));
});
