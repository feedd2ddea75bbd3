/** The hook of examples/traffic, against the responses of its server. */
import { expect, test } from 'vitest';
import { evaluateConditions } from '../../../core/hooks/condition.ts';
import type { FinishedMeasurement } from '../../../core/hooks/metric-result.ts';
import { addMeasurement, beginRun, settleRun } from '../../../core/hooks/run-status.ts';
import { planMeasurements } from '../../../core/hooks/schedule.ts';
import { readExamples } from './read-examples.ts';

const { spec } = readExamples().find(({ folder }) => folder === 'traffic')!.hookTemplates['shop-errors']!;

test.each([
  ['Running', { requests: 0, percent: 0 }],
  ['Successful', { requests: 10, percent: 0 }],
  ['Failed', { requests: 10, percent: 100 }],
])('after ten minutes, the hook is %s with %j', (phase, response) => {
  const values = new Map(Object.entries(response).map(([field, value]) => [`{$.${field}}`, value]));
  let status = beginRun(undefined, 0);
  for (let nowMs = 0; nowMs < 600_000; nowMs += 2_000) {
    const at = new Date(nowMs).toISOString();
    for (const metric of planMeasurements(spec, status, nowMs).due) {
      const assessment = evaluateConditions(metric, values.get(metric.provider.web!.jsonPath!)!);
      const measurement: FinishedMeasurement = { ...assessment, startedAt: at, finishedAt: at };
      status = addMeasurement(status, metric, measurement);
    }
    status = settleRun(spec, status, nowMs);
  }
  expect(status.phase).toBe(phase);
});
