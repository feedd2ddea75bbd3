import { expect, test } from 'vitest';
import type { HookRun } from '../../crds/hook-run.ts';
import { HOOK_RUN_TYPE_LABEL } from '../well-known-keys.ts';
import { keptMeasurementsOf } from './kept-measurements.ts';
import { addMeasurement, beginRun, mergeHeartbeatStatus, toHeartbeatStatus } from './run-status.ts';

function runOf(type: string | undefined, metricCount: number): HookRun {
  const metrics = Array.from({ length: metricCount }, (_, index) => ({ name: `m${index}`, interval: '1s', count: 99 }));
  return { metadata: { labels: type && { [HOOK_RUN_TYPE_LABEL]: type } }, spec: { metrics } } as HookRun;
}

test.each([
  ['canary-step', 1, 60],
  ['canary-step', 4, 60],
  ['canary-step', 7, 34],
  ['release-stage', 5, 48],
  ['release-stage', 64, 3],
  ['pre-delete-step', 1, 10],
  ['pre-inplace-step', 1, 10],
  ['post-inplace-step', 1, 10],
  [undefined, 1, 10],
])('a run of type %s with %i metrics keeps %i measurements of each', (type, metricCount, want) => {
  expect(keptMeasurementsOf(runOf(type, metricCount))).toBe(want);
});

test('a full run stays small, and resumes from a heartbeat with all its measurements', () => {
  const run = runOf('canary-step', 4);
  const kept = keptMeasurementsOf(run);
  const text = 'x'.repeat(1024);
  let status = beginRun(undefined, 0);
  let stored = status;
  for (let second = 0; second < 70; second += 1) {
    const at = new Date(second * 1000).toISOString();
    const measurement = { phase: 'Successful', startedAt: at, finishedAt: at, value: text, message: text } as const;
    stored = status;
    for (const metric of run.spec.metrics) status = addMeasurement(status, metric, measurement, kept);
  }
  const heartbeat = toHeartbeatStatus(status);
  expect(status.metricResults?.flatMap(({ measurements = [] }) => measurements)).toHaveLength(240);
  expect(JSON.stringify(status).length).toBeLessThan(90_000);
  expect(JSON.stringify(heartbeat).length).toBeLessThan(10_000);
  expect(mergeHeartbeatStatus(stored, heartbeat, kept)).toEqual(status);
});
