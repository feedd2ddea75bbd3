/** The heartbeats of a hook that waits for players. */
import { afterEach, beforeEach, expect, it } from 'vitest';
import { apiError } from '../../test/support/fixtures/fake-cluster.ts';
import { MeasurementFixture } from '../../test/support/fixtures/measurement.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import type { HookRunProgress } from './types.ts';

useTestClock('ticking');

let fixture: MeasurementFixture;

beforeEach(async () => {
  fixture = await MeasurementFixture.open();
  fixture.responses = ['12'];
  fixture.given([{ interval: '30s', successfulLimit: 1 }]);
  fixture.api.run!.metadata.labels = { 'hookrun-type': 'pre-delete-step' };
});
afterEach(() => fixture.close());

it('tells the workflow once, after a minute, that the wait is long', async () => {
  let clock = Date.now();
  fixture.nowMs = () => clock;
  let shown = { state: '', untilMs: 0 };
  const reports = [];
  for (let attempt = 0; attempt < 5; attempt += 1, clock += 30_000) {
    const end = await fixture.measure({ shown });
    if (end.state === 'ended') shown = (end.outcome as HookRunProgress).shown;
    reports.push(end.state === 'ended' ? shown : undefined);
  }
  expect(reports.map((report) => report && 'isLongWait' in report)).toEqual([
    false,
    undefined,
    true,
    undefined,
    undefined,
  ]);
});

it.each([
  [10_000, 1],
  [90_000, 0],
])('with a timeout of %i ms, a measurement causes %i heartbeats', async (timeoutMs, count) => {
  fixture.heartbeatTimeoutMs = timeoutMs;
  await fixture.measure();
  expect(fixture.heartbeatCount).toBe(count);
});

it('keeps a result that it cannot write in a heartbeat', async () => {
  fixture.heartbeatTimeoutMs = 90_000;
  await fixture.measure();
  fixture.responses = ['45'];
  fixture.nowMs = () => Date.now() + 30_000;
  Object.assign(fixture.api.client, { replaceStatus: () => Promise.reject(apiError('unavailable')) });
  await expect(fixture.measure()).rejects.toThrow();
  expect(fixture.lastHeartbeat).toMatchObject({ phase: 'Successful' });
});
