import { expect, test } from 'vitest';
import type { HookRun } from '../../crds/hook-run.ts';
import { findMissingSuccess } from './latest-measurements.ts';

const NOW = Date.parse('2030-01-01T00:00:00Z');
const ago = (seconds: number, phase = 'Successful') => ({
  phase,
  finishedAt: new Date(NOW - seconds * 1000).toISOString(),
});
const POSTPONED = { phase: 'Running', resumeAt: 'later' };

test.each([
  [[ago(60, 'Failed'), ago(30)], 'Running', undefined],
  [[ago(30), POSTPONED], 'Running', undefined],
  [[ago(3600)], 'Successful', undefined],
  [[POSTPONED], 'Running', 'metric errors has no measurement yet'],
  [[ago(60), ago(30, 'Failed')], 'Running', 'the latest measurement of metric errors is Failed'],
  [[ago(60), ago(30, 'Error')], 'Running', 'the latest measurement of metric errors is Error'],
  [[ago(41), POSTPONED], 'Running', 'metric errors has no recent measurement'],
])('a second metric with %j that is %s lacks: %s', (measurements, phase, missing) => {
  const metrics = ['smoke', 'errors'].map((name) => ({ name, interval: '30s', failureLimit: 2, provider: {} }));
  const metricResults = [
    { name: 'smoke', phase: 'Running', measurements: [ago(1)] },
    { name: 'errors', phase, measurements },
  ];
  expect(findMissingSuccess({ spec: { metrics }, status: { metricResults } } as HookRun, NOW)).toBe(missing);
});
