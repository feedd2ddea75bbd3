/** Concurrent metrics in one HookRun, and progress reports to the workflow. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { secrets } from '../../kubernetes/resource-types.ts';
import { eventually } from '../../test/support/eventually.ts';
import { MeasurementFixture } from '../../test/support/fixtures/measurement.ts';
import { useTestClock } from '../../test/support/test-clock.ts';

useTestClock('ticking');

let fixture: MeasurementFixture;

beforeEach(async () => {
  fixture = await MeasurementFixture.open();
});
afterEach(() => fixture.close());

const resultOf = (name: string) => fixture.api.run?.status?.metricResults?.find((result) => result.name === name);

describe('parallel metrics', () => {
  it('a hanging metric does not block the others', async () => {
    fixture.responses = ['12'];
    fixture.given([{ interval: '100ms', count: 5, failureLimit: 5 }, fixture.hangingMetric()]);
    const measuring = fixture.measure();
    await eventually('the other metric finishes', () => resultOf('m')?.phase === 'Successful');
    expect([fixture.requestCount, resultOf('never')]).toEqual([5, undefined]);
    fixture.abortController.abort(new Error('enough'));
    await expect(measuring).rejects.toThrow('enough');
  });

  it('a hanging metric blocks no other past the attempt deadline, and is eventually aborted', async () => {
    let elapsedMs = 0;
    fixture.nowMs = () => Date.now() + elapsedMs;
    fixture.responses = ['12'];
    fixture.given([{ interval: '100ms', successfulLimit: 1 }, fixture.hangingMetric()]);
    const measuring = fixture.measure();
    await eventually('polling starts', () => fixture.requestCount >= 2);
    elapsedMs = 61_000;
    const requestCount = fixture.requestCount;
    await eventually('the other metric keeps polling', () => fixture.requestCount >= requestCount + 5);
    elapsedMs += 1_860_000;
    expect(await measuring).toMatchObject({ state: 'waiting', againInMs: 1 });
    expect([resultOf('m')?.count, resultOf('never')]).toEqual([fixture.requestCount, undefined]);
  });

  it('an internal error in one metric does not affect the others', async () => {
    const get = fixture.api.client.get.bind(fixture.api.client);
    const faulty: typeof get = (type, ...rest) =>
      type === secrets ? Promise.reject(new TypeError('bug')) : get(type, ...rest);
    Object.assign(fixture.api.client, { get: faulty });
    const headers = [{ key: 'Token', valueFrom: { secretKeyRef: { name: 's', key: 'k' } } }];
    const provider = { web: { url: fixture.url, headers, jsonPath: '{.value}' } };
    fixture.given([
      { interval: '10ms', count: 3 },
      { name: 'faulty', provider, consecutiveErrorLimit: 0, initialDelay: '1s' },
    ]);
    const message = 'metric faulty could not be measured: internal error: TypeError';
    expect(await fixture.measure()).toMatchObject({ outcome: { phase: 'Error', message } });
    expect(resultOf('m')).toMatchObject({ phase: 'Successful', count: 3 });
    expect(fixture.warnings).toEqual(['internal error in measurement']);
  });

  it('a failed metric ends the run and skips measurements in flight', async () => {
    fixture.responses = ['12'];
    fixture.given([fixture.hangingMetric(), {}]);
    expect(await fixture.measure()).toMatchObject({ outcome: { phase: 'Failed' } });
    expect(fixture.api.run?.status?.metricResults).toMatchObject([
      { name: 'm', phase: 'Failed', count: 1 },
      { name: 'never', phase: 'Skipped' },
    ]);
  });

  it('activeDeadlineSeconds aborts a measurement in flight', async () => {
    fixture.given([fixture.hangingMetric()]);
    fixture.api.run!.spec.activeDeadlineSeconds = 1;
    const message = 'metric never not finished within activeDeadlineSeconds 1';
    expect(await fixture.measure()).toMatchObject({ outcome: { phase: 'Error', message } });
  });
});

describe('progress reports', () => {
  const unreported = { state: '', untilMs: Number.POSITIVE_INFINITY };

  it('reports once that a metric has started', async () => {
    fixture.responses = ['12'];
    fixture.useFastClock();
    fixture.given([{ interval: '200ms', successfulLimit: 1 }]);
    const end = await fixture.measure({ shown: unreported });
    expect(end).toMatchObject({
      outcome: {
        phase: 'Running',
        metrics: [
          {
            name: 'm',
            phase: 'Running',
            last: { phase: 'Failed', message: 'm is 12, must be above 30' },
          },
        ],
      },
    });
    expect(resultOf('m')?.count).toBe(fixture.requestCount);
    expect(fixture.api.run?.status).toMatchObject({ metric: 'm', value: '12' });
    expect(fixture.api.run?.status?.nextMeasurementAt).toBeDefined();
    const { shown } = (end as { outcome: { shown: { state: string; untilMs: number } } }).outcome;
    expect(await fixture.measure({ shown: { ...shown, untilMs: Number.POSITIVE_INFINITY } })).toMatchObject({
      state: 'waiting',
    });
  });

  it('reports again during a long wait once the last report is stale', async () => {
    fixture.responses = ['12'];
    fixture.given([{ interval: '1h', successfulLimit: 1 }]);
    const first = await fixture.measure({ shown: unreported });
    const { state } = (first as { outcome: { shown: { state: string } } }).outcome.shown;
    expect(await fixture.measure({ shown: { state, untilMs: Date.now() - 1 } })).toMatchObject({
      outcome: { phase: 'Running', metrics: [{ measured: 1 }] },
    });
    expect(await fixture.measure({ shown: { state, untilMs: Number.POSITIVE_INFINITY } })).toMatchObject({
      state: 'waiting',
    });
  });

  it('never includes measured text', async () => {
    fixture.responses = ['"player-12345678"'];
    fixture.given([{ successCondition: 'result == "nobody"', interval: '1h', successfulLimit: 1 }]);
    const progress = await fixture.measure({ shown: unreported });
    expect(progress).toMatchObject({ outcome: { phase: 'Running' } });
    expect(JSON.stringify(progress)).not.toContain('12345678');
    fixture.lastHeartbeat = undefined;
    fixture.given([{ successCondition: 'result == "nobody"' }]);
    const result = await fixture.measure();
    expect(result).toMatchObject({ outcome: { phase: 'Failed' } });
    expect(JSON.stringify(result)).not.toContain('12345678');
  });

  it('reports only the result of a short run', async () => {
    fixture.responses = ['12', '45'];
    fixture.given([{ interval: '100ms', successfulLimit: 1 }]);
    expect(await fixture.measure({ shown: unreported })).toMatchObject({ outcome: { phase: 'Successful' } });
  });

  it('reports no progress unless the workflow requests it', async () => {
    fixture.responses = ['12'];
    fixture.given([{ interval: '1h', successfulLimit: 1 }]);
    expect(await fixture.measure()).toMatchObject({ state: 'waiting' });
  });
});
