/** Tests asynchronous measurements, such as Jobs. */
import { describe, expect, it } from 'vitest';
import type { HookRunSpec, HookRunStatus } from '../../crds/hook-run.ts';
import type { Metric } from '../../crds/metric.ts';
import type { RunningMeasurement } from './metric-result.ts';
import { addMeasurement, addRunningMeasurement, beginRun, isNewerRunStatus, settleRun } from './run-status.ts';
import { planMeasurements } from './schedule.ts';

const START = Date.parse('2026-01-01T00:00:00Z');
const at = (seconds: number) => new Date(START + seconds * 1000).toISOString();
const metric: Metric = { name: 'm', provider: { web: { url: 'http://localhost' } } };
const other: Metric = { ...metric, name: 'other' };
const spec: HookRunSpec = { metrics: [metric] };

const running = (seconds: number, fields: Partial<RunningMeasurement> = {}): RunningMeasurement => ({
  ...{ phase: 'Running', message: 'waits for Job j', startedAt: at(0), resumeAt: at(seconds) },
  ...fields,
});
const waiting = (seconds: number, begun = beginRun(undefined, START)): HookRunStatus =>
  settleRun(spec, addRunningMeasurement(begun, metric, running(seconds)), START);

describe('a running measurement', () => {
  it('appears in the status and message without being counted', () => {
    expect(waiting(2)).toEqual({
      phase: 'Running',
      startedAt: at(0),
      message: 'metric m waits for Job j',
      metricResults: [{ name: 'm', phase: 'Running', message: 'waits for Job j', measurements: [running(2)] }],
    });
  });

  it('is polled at resumeAt after the run is resumed', () => {
    const resumed = beginRun(JSON.parse(JSON.stringify(waiting(2))), START + 1000);
    expect(planMeasurements(spec, resumed, START + 1000)).toEqual({ due: [], nextAtMs: START + 2000 });
    expect(planMeasurements(spec, resumed, START + 2000).due).toEqual([metric]);
  });

  it('counts once regardless of how often it was polled', () => {
    const end = { phase: 'Successful', startedAt: at(0), finishedAt: at(5) } as const;
    const status = addMeasurement(waiting(4, waiting(2)), metric, end);
    expect(settleRun(spec, status, START + 5000)).toMatchObject({
      phase: 'Successful',
      metricResults: [{ phase: 'Successful', count: 1, successful: 1, measurements: [end] }],
    });
    expect(status.metricResults?.[0]).not.toHaveProperty('message');
  });

  it('does not replace finished measurements or a terminal result', () => {
    const poll: Metric = { ...metric, interval: '1s' };
    const failed = { phase: 'Failed', startedAt: at(0), finishedAt: at(1) } as const;
    const begun = addMeasurement(beginRun(undefined, START), poll, failed);
    expect(addRunningMeasurement(begun, poll, running(2)).metricResults?.[0]).toMatchObject({
      ...{ count: 1, failed: 1 },
      measurements: [failed, running(2)],
    });
    const finished = addMeasurement(beginRun(undefined, START), metric, failed);
    expect(addRunningMeasurement(finished, metric, running(2))).toEqual(finished);
  });

  it('does not make a status newer', () => {
    expect(isNewerRunStatus(waiting(4), waiting(2))).toBe(false);
  });

  it('is dropped on terminate, and its metric is Terminated instead of Skipped', () => {
    const both: HookRunSpec = { metrics: [metric, other], terminate: true };
    expect(settleRun(both, waiting(2), START + 1000)).toMatchObject({
      phase: 'Terminated',
      metricResults: [
        { name: 'm', phase: 'Terminated', measurements: [] },
        { name: 'other', phase: 'Skipped' },
      ],
    });
  });
});
