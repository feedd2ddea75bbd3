import { expect, it } from 'vitest';
import type { FinishedMeasurement } from '../../core/hooks/metric-result.ts';
import type { Metric } from '../../crds/metric.ts';
import { InFlight } from './in-flight.ts';

const METRIC = { name: 'players' } as Metric;
const MEASUREMENT = { phase: 'Successful' } as FinishedMeasurement;

it('a metric stays in flight until its result is taken', async () => {
  const inFlight = new InFlight();
  inFlight.start(METRIC, 1_000, async () => MEASUREMENT);
  await inFlight.wait(10_000, new AbortController().signal);
  expect([inFlight.isMeasuring(METRIC), inFlight.isEmpty]).toEqual([true, false]);
  expect(inFlight.oldestMs).toBe(1_000);
  expect(inFlight.take()).toEqual([{ metric: METRIC, measurement: MEASUREMENT }]);
  expect([inFlight.isMeasuring(METRIC), inFlight.isEmpty]).toEqual([false, true]);
  expect(inFlight.oldestMs).toBe(Number.POSITIVE_INFINITY);
});

it('take rethrows the error of a measurement', async () => {
  const inFlight = new InFlight();
  inFlight.start(METRIC, 1_000, () => Promise.reject(new Error('internal error')));
  await inFlight.wait(10_000, new AbortController().signal);
  expect(() => inFlight.take()).toThrow('internal error');
});
