/** A single uninterrupted attempt at a HookRun, and invalid input. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { MeasurementFixture } from '../../test/support/fixtures/measurement.ts';
import { useTestClock } from '../../test/support/test-clock.ts';

useTestClock('ticking');

let fixture: MeasurementFixture;

beforeEach(async () => {
  fixture = await MeasurementFixture.open();
});
afterEach(() => fixture.close());

describe('an attempt', () => {
  it('measures, writes the status on transitions and returns the result', async () => {
    fixture.given([{}]);
    expect(await fixture.measure()).toMatchObject({
      state: 'ended',
      outcome: {
        phase: 'Successful',
        message: '',
        name: 'canary-r2-1-drain',
        type: 'canary-step',
        stepIndex: 1,
        revision: 'r2',
        workload: { kind: 'GameDeployment', name: 'lobby' },
      },
    });
    expect(fixture.phases()).toEqual(['Running', 'Successful']);
    expect(fixture.api.run?.status).toMatchObject({ metric: 'm', value: '45' });
    expect(fixture.api.run?.status?.metricResults?.[0]).toMatchObject({ phase: 'Successful', successful: 1, count: 1 });
    expect(fixture.api.run?.status?.metricResults?.[0]?.measurements?.[0]).toMatchObject({
      phase: 'Successful',
      value: '45',
    });
    expect(fixture.events()).toEqual(['Normal Complete metric m: Successful', 'Normal Complete hook run: Successful']);
  });

  it('fails the run and records events if the condition is false', async () => {
    fixture.responses = ['12'];
    fixture.given([{}]);
    expect(await fixture.measure()).toMatchObject({
      outcome: { phase: 'Failed', message: 'm is 12, must be above 30' },
    });
    expect(fixture.events()).toEqual([
      'Warning Failed metric m: Failed, m is 12, must be above 30',
      'Warning Failed hook run: Failed, m is 12, must be above 30',
    ]);
  });

  it('polls short intervals inside one attempt', async () => {
    fixture.responses = ['12', '12', 503, '12', '45'];
    fixture.given([{ interval: '100ms', successfulLimit: 1 }]);
    expect(await fixture.measure()).toMatchObject({ outcome: { phase: 'Successful' } });
    expect(fixture.api.run?.status?.metricResults?.[0]).toMatchObject({ count: 4, failed: 3, error: 1, successful: 1 });
    expect(fixture.phases()).toEqual(['Running', 'Running', 'Successful']);
  });

  it('stores the last 60 measurements of a canary step', async () => {
    fixture.given([{ interval: '1ms', count: 62 }]);
    const measurements = Array(60).fill({ phase: 'Successful', finishedAt: '2020-01-01T00:00:00Z' });
    fixture.api.run!.status = { metricResults: [{ name: 'm', phase: 'Running', count: 60, measurements }] };
    await fixture.measure();
    const result = fixture.api.run?.status?.metricResults?.[0];
    expect([result?.count, result?.measurements?.length]).toEqual([62, 60]);
  });

  it('records an error and returns if the next measurement is more than 10 s away', async () => {
    fixture.responses = [503];
    fixture.given([{ interval: '30s', count: 1 }]);
    const end = await fixture.measure();
    expect(end).toMatchObject({ state: 'waiting', message: expect.stringContaining('HTTP status 503') });
    expect(end.state === 'waiting' && end.againInMs).toBeGreaterThan(28_000);
    expect(fixture.api.run?.status).toMatchObject({
      phase: 'Running',
      metricResults: [{ error: 1, consecutiveError: 1 }],
    });
  });

  it('writes its progress and returns after a minute without a result', async () => {
    fixture.responses = ['12'];
    fixture.useFastClock();
    fixture.given([{ interval: '100ms', successfulLimit: 1 }]);
    expect(await fixture.measure()).toMatchObject({ state: 'waiting' });
    expect(fixture.api.run?.status?.metricResults?.[0]?.count).toBe(fixture.requestCount);
    expect(fixture.api.writes.length).toBeLessThanOrEqual(9);
  });
});

describe('bad input', () => {
  it('reports an invalid spec as Error with the field path, and sends no request', async () => {
    fixture.given([{ successCondition: 'result >' }]);
    expect(await fixture.measure()).toMatchObject({
      outcome: {
        phase: 'Error',
        message: 'spec.metrics[0].successCondition: The expression ends too early (column 9).',
      },
    });
    expect([fixture.requestCount, fixture.phases()]).toEqual([0, ['Error']]);
    expect(fixture.events()[0]).toContain('Warning Failed hook run: Error, spec.metrics[0].successCondition');
  });

  it('reports an internal error as Error and logs it', async () => {
    fixture.given([{}], { args: [null as never] });
    const message = 'internal error: TypeError';
    expect(await fixture.measure()).toMatchObject({ state: 'ended', outcome: { phase: 'Error', message } });
    expect([fixture.phases(), fixture.warnings]).toEqual([['Error'], ['internal error in HookRun']]);
  });

  it('lists dropped arguments in an event and in the message', async () => {
    fixture.given([{}]);
    fixture.api.change((run) => {
      run.metadata.annotations = { 'holdfast.dev/dropped-arguments': 'c,d' };
    });
    const message = 'arguments that the HookTemplate does not declare were dropped: c,d';
    expect(await fixture.measure()).toMatchObject({ outcome: { phase: 'Successful', message } });
    expect(fixture.events()[0]).toBe(`Warning ArgumentsDropped ${message}`);
  });

  it('substitutes arguments and records a type mismatch as an Error measurement', async () => {
    fixture.responses = ['many'];
    const web = { url: '{{ args.where }}', jsonPath: '{.value}' };
    fixture.given([{ provider: { web }, interval: '60s', count: 1 }], {
      args: [{ name: 'where', value: fixture.url }],
    });
    expect(await fixture.measure()).toMatchObject({ state: 'waiting' });
    expect(fixture.api.run?.status?.metricResults?.[0]?.measurements?.[0]).toMatchObject({
      phase: 'Error',
      message: 'successCondition: asInt cannot read a string of 4 characters as a whole number (column 1)',
    });
  });
});
