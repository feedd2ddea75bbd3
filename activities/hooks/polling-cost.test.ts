/** Checks the documented cost of an hour of polling, which users rely on for capacity planning. */
import { afterEach, beforeEach, expect, it } from 'vitest';
import { MeasurementFixture } from '../../test/support/fixtures/measurement.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import type { ReportedHookProgress } from './types.ts';

useTestClock('ticking');

const HOUR_MS = 3_600_000;
/** Scheduled, started and completed, for both the activity and the workflow task. */
const EVENTS_PER_REPORT = 6;

let fixture: MeasurementFixture;

beforeEach(async () => {
  fixture = await MeasurementFixture.open();
});
afterEach(() => fixture.close());

it('polling every second costs 36 events and 60 attempts per hour, and one write per 10 s', async () => {
  fixture.responses = ['12'];
  fixture.given([{ interval: '1s', successfulLimit: 1 }]);
  const startMs = Date.now();
  let clock = startMs;
  // Each clock read advances one second, so the test does not take an hour.
  fixture.nowMs = () => {
    clock += 1_000;
    return clock;
  };
  let shown: ReportedHookProgress = { state: '', untilMs: 0 };
  const counts = { reports: 0, attempts: 0 };
  while (clock < startMs + HOUR_MS) {
    const end = await fixture.measure({ shown });
    if (end.state === 'waiting') {
      counts.attempts += 1;
      clock += end.againInMs;
    } else if (end.outcome.phase === 'Running') {
      counts.reports += 1;
      shown = end.outcome.shown;
    } else throw new Error(`the run ended unexpectedly: ${end.outcome.phase}`);
  }
  // The first report comes after ten seconds, then one every ten minutes.
  expect(counts.reports * EVENTS_PER_REPORT).toBeLessThanOrEqual(36 + EVENTS_PER_REPORT);
  expect(counts.reports).toBeGreaterThan(4);
  expect(counts.attempts).toBeGreaterThan(40);
  expect(counts.attempts).toBeLessThanOrEqual(61);
  expect(fixture.api.writes.length).toBeLessThanOrEqual(HOUR_MS / 10_000 + 2);
  expect(fixture.api.writes.length).toBeGreaterThan(100);
  expect(fixture.api.run?.status?.metricResults?.[0]?.count).toBe(fixture.requestCount);
});

it('polling once an hour costs 6 events, 2 attempts and one write', async () => {
  fixture.responses = ['12'];
  fixture.given([{ interval: '1h', successfulLimit: 1 }]);
  let clock = Date.now();
  fixture.nowMs = () => clock;
  const shown = { state: 'previous state', untilMs: clock };
  const first = await fixture.measure({ shown });
  expect(first).toMatchObject({ state: 'ended', outcome: { phase: 'Running' } });
  const [writes, requestCount] = [fixture.api.writes.length, fixture.requestCount];
  const { shown: next } = (first as { outcome: { shown: ReportedHookProgress } }).outcome;
  expect(await fixture.measure({ shown: next })).toMatchObject({ state: 'waiting', againInMs: HOUR_MS });
  clock += HOUR_MS;
  expect(await fixture.measure({ shown: next })).toMatchObject({ outcome: { phase: 'Running' } });
  expect([fixture.api.writes.length - writes, fixture.requestCount - requestCount]).toEqual([1, 1]);
});
