/** HookRun status transitions: start, resume, record measurements and finish. No function mutates its input. */

import type { HookRunSpec, HookRunStatus, Measurement, MetricResult } from '../../crds/hook-run.ts';
import type { Metric } from '../../crds/metric.ts';
import { truncateText } from '../util/truncate.ts';
import { startsWithMetric } from './condition-text.ts';
import { findMetricResult } from './find-result.ts';
import { DEFAULT_KEPT_MEASUREMENTS } from './kept-measurements.ts';
import {
  applyMeasurement,
  applyRunningMeasurement,
  countMeasurements,
  type FinishedMeasurement,
  findRunningMeasurement,
  finishedMeasurements,
  type RunningMeasurement,
  trimMeasurements,
} from './metric-result.ts';
import { isFailurePhase, isTerminal, runPhase } from './phases.ts';
import { deadlineMs } from './schedule.ts';
import { findPrimaryResult } from './summary.ts';

/** Keeps messages readable in conditions. The API server's limit is much higher. */
const MAX_MESSAGE_LENGTH = 1024;

/**
 * Starts or resumes a run. Drops measurements that a crash interrupted, but keeps asynchronous ones so they are polled
 * again.
 */
export function beginRun(status: HookRunStatus | undefined, nowMs: number): HookRunStatus {
  const metricResults = status?.metricResults?.map((result) => ({
    ...result,
    measurements: result.measurements?.filter(({ finishedAt, resumeAt }) => (finishedAt ?? resumeAt) !== undefined),
  }));
  return {
    ...status,
    phase: status?.phase === undefined || status.phase === 'Pending' ? 'Running' : status.phase,
    startedAt: status?.startedAt ?? toTimestamp(nowMs),
    ...(metricResults !== undefined && { metricResults }),
  };
}

export function addMeasurement(
  status: HookRunStatus,
  metric: Metric,
  measurement: FinishedMeasurement,
  kept?: number,
): HookRunStatus {
  return replaceResult(status, applyMeasurement(metric, findMetricResult(status, metric.name), measurement, kept));
}

/** Records an asynchronous measurement that has not finished. */
export function addRunningMeasurement(
  status: HookRunStatus,
  metric: Metric,
  running: RunningMeasurement,
  kept?: number,
): HookRunStatus {
  return replaceResult(status, applyRunningMeasurement(metric, findMetricResult(status, metric.name), running, kept));
}

/**
 * Stops the remaining metrics after a metric failure, `spec.terminate` or the deadline. Finishes the run once all
 * metrics have ended. Call it between rounds of measurements.
 */
export function settleRun(spec: HookRunSpec, status: HookRunStatus, nowMs: number): HookRunStatus {
  if (isTerminal(status.phase)) return status;
  let settled = status;
  const stop = stopReason(spec, status, nowMs);
  if (stop !== undefined) {
    for (const { name } of spec.metrics) settled = stopMetric(settled, name, stop);
  }
  const phase = runPhase(spec.metrics.map(({ name }) => findMetricResult(settled, name)?.phase));
  const message = runMessage(spec, settled);
  return {
    ...settled,
    phase,
    ...(message !== undefined && { message: truncateText(message, MAX_MESSAGE_LENGTH) }),
    ...(isTerminal(phase) && { finishedAt: toTimestamp(nowMs) }),
  };
}

/** Ends a run that cannot be executed with phase Error. */
export function rejectHookRun(status: HookRunStatus | undefined, message: string, nowMs: number): HookRunStatus {
  const at = toTimestamp(nowMs);
  const startedAt = status?.startedAt ?? at;
  return { ...status, phase: 'Error', message: truncateText(message, MAX_MESSAGE_LENGTH), startedAt, finishedAt: at };
}

/**
 * Compares two copies of a status. A terminal status is never replaced and supersedes a non-terminal one. Otherwise the
 * copy with more measurements is newer. This stops a stalled worker from overwriting progress with its stale copy.
 */
export function isNewerRunStatus(status: HookRunStatus, other: HookRunStatus | undefined): boolean {
  if (other === undefined) return true;
  if (isTerminal(other.phase)) return false;
  return isTerminal(status.phase) || progress(status) > progress(other);
}

/**
 * Returns the status to resume from, which is the newer of the two. A heartbeat carries only the last measurement of
 * each metric, and masks parts of it (`recordedStatus`), so a stored measurement is preferred.
 */
export function mergeHeartbeatStatus(
  stored: HookRunStatus,
  heartbeat: HookRunStatus | undefined,
  kept = DEFAULT_KEPT_MEASUREMENTS,
): HookRunStatus {
  if (heartbeat === undefined || !isNewerRunStatus(heartbeat, stored)) return stored;
  const metricResults = heartbeat.metricResults?.map((result) => {
    const before = finishedMeasurements(findMetricResult(stored, result.name));
    const isNew = ({ finishedAt }: Measurement): boolean => !before.some((each) => each.finishedAt === finishedAt);
    return {
      ...result,
      measurements: trimMeasurements([...before, ...(result.measurements ?? []).filter(isNew)], kept),
    };
  });
  return { ...heartbeat, ...(metricResults !== undefined && { metricResults }) };
}

/** Keeps the counters and each metric's last measurement, so that the status fits in heartbeat details. */
export function toHeartbeatStatus(status: HookRunStatus): HookRunStatus {
  const metricResults = status.metricResults?.map((result) => ({
    ...result,
    ...(result.measurements !== undefined && { measurements: result.measurements.slice(-1) }),
  }));
  return metricResults === undefined ? status : { ...status, metricResults };
}

function progress(status: HookRunStatus): number {
  const total = (status.metricResults ?? []).reduce((sum, result) => sum + countMeasurements(result), 0);
  return status.startedAt === undefined ? total : total + 1;
}

/** The phase and message to give unfinished metrics. */
type Stop = { phase: 'Terminated' | 'Error'; whenUnstarted: 'Skipped' | 'Error'; message: string };

function stopReason(spec: HookRunSpec, status: HookRunStatus, nowMs: number): Stop | undefined {
  const failed = spec.metrics.find(({ name }) => isFailurePhase(findMetricResult(status, name)?.phase));
  if (failed !== undefined) return terminateWith(`stopped because metric ${failed.name} ended`);
  if (spec.terminate === true) return terminateWith('stopped by spec.terminate');
  const { activeDeadlineSeconds } = spec;
  const startedAtMs = Date.parse(status.startedAt ?? '');
  if (!(nowMs >= deadlineMs(spec, startedAtMs))) return undefined;
  const message = `not finished within activeDeadlineSeconds ${activeDeadlineSeconds}`;
  return { phase: 'Error', whenUnstarted: 'Error', message };
}

function terminateWith(message: string): Stop {
  return { phase: 'Terminated', whenUnstarted: 'Skipped', message };
}

function stopMetric(status: HookRunStatus, name: string, stop: Stop): HookRunStatus {
  const result = findMetricResult(status, name);
  if (isTerminal(result?.phase)) return status;
  const { message } = stop;
  const hasBegun =
    result !== undefined && (countMeasurements(result) > 0 || findRunningMeasurement(result) !== undefined);
  if (!hasBegun) return replaceResult(status, { name, phase: stop.whenUnstarted, message });
  const measurements = finishedMeasurements(result);
  // At the deadline, the last measurement says what the metric was still waiting for.
  const last = (stop.phase === 'Error' && measurements.at(-1)?.message) || '';
  const cause = startsWithMetric(name, last) ? `${last}; ${message}` : `${message}${last && `: ${last}`}`;
  return replaceResult(status, { ...result, phase: stop.phase, message: cause, measurements });
}

function replaceResult(status: HookRunStatus, result: MetricResult): HookRunStatus {
  const results = status.metricResults ?? [];
  const metricResults = results.some(({ name }) => name === result.name)
    ? results.map((old) => (old.name === result.name ? result : old))
    : [...results, result];
  return { ...status, metricResults };
}

/** Describes the first unsuccessful metric. */
function runMessage(spec: HookRunSpec, status: HookRunStatus): string | undefined {
  const primary = findPrimaryResult(spec, status);
  if (primary === undefined) return undefined;
  if (primary.phase === 'Successful') return '';
  const message = primary.message ?? describeProgress(primary);
  return startsWithMetric(primary.name, message) ? message : `metric ${primary.name} ${message}`;
}

function describeProgress(result: MetricResult): string {
  const { phase = 'unknown', message = '' } = result.measurements?.at(-1) ?? {};
  const count = countMeasurements(result);
  const measured = count === 1 ? 'measured once' : `measured ${count} times`;
  if (startsWithMetric(result.name, message)) return `${message}; ${measured} so far`;
  return `was ${measured}, last ${phase}${message === '' ? '' : `: ${message}`}`;
}

function toTimestamp(ms: number): string {
  return new Date(ms).toISOString();
}
