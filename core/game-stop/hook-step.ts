/** Tells from a HookRun's status whether one of its steps is under way. The status shows a request only once it has ended. */
import type { HookRun } from '../../crds/hook-run.ts';
import type { Metric } from '../../crds/metric.ts';
import { findMetricResult } from '../hooks/find-result.ts';
import { resolveMetricRules } from '../hooks/metric-defaults.ts';
import { finishedMeasurements } from '../hooks/metric-result.ts';
import { isTerminal } from '../hooks/phases.ts';
import { planMeasurements } from '../hooks/schedule.ts';
import { parseTimestampMs } from '../util/timestamps.ts';

/** A step that is due this soon could begin before the stop is written. */
const LEAD_MS = 2_000;
/** The longest default of any provider. */
const DEFAULT_TIMEOUT_SECONDS = 30;
/** A Job has no timeout, and gets the longest that a request may have. */
const JOB_SECONDS = 600;
/** A step that has no result this long after its timeout has no controller. */
const OVERDUE_MS = 60_000;

function timeoutMsOf({ provider }: Metric): number {
  const { timeoutSeconds } = provider?.web ?? provider?.exec ?? provider?.rcon ?? provider?.prometheus ?? {};
  return 1000 * (provider?.job ? JOB_SECONDS : timeoutSeconds || DEFAULT_TIMEOUT_SECONDS);
}

/** Each attempt of an action counts. Of a metric that repeats only the first does, or there might never be a gap. */
function isUnderWay({ spec, status = {} }: HookRun, metric: Metric, nowMs: number): boolean {
  const result = findMetricResult(status, metric.name);
  const isAction = resolveMetricRules(metric).mode === 'one-shot';
  if (metric.provider?.players || (!isAction && result && finishedMeasurements(result).length > 0)) return false;
  const isDue = planMeasurements(spec, status, nowMs + LEAD_MS).due.includes(metric);
  return result?.measurements?.at(-1)?.phase === 'Running' || isDue;
}

/** Until when the step that is under way may last. 0 if there is none. */
export function getStepEndMs(run: HookRun, nowMs: number): number {
  const { metadata, spec, status = {} } = run;
  if (isTerminal(status.phase) || spec.terminate) return 0;
  const measurements = (status.metricResults ?? []).flatMap((result) => result.measurements ?? []);
  const times = [metadata.creationTimestamp, status.startedAt, ...measurements.map(({ finishedAt }) => finishedAt)];
  const lastProgressMs = Math.max(...times.map((time) => parseTimestampMs(time) || 0));
  const endsMs = spec.metrics.flatMap((metric) => {
    const { initialDelayMs, intervalMs } = resolveMetricRules(metric);
    const beginsByMs = lastProgressMs + Math.max(initialDelayMs, intervalMs);
    return isUnderWay(run, metric, nowMs) ? beginsByMs + timeoutMsOf(metric) + OVERDUE_MS : [];
  });
  return Math.max(0, ...endsMs);
}

export const isInStep = (run: HookRun, nowMs: number): boolean => nowMs < getStepEndMs(run, nowMs);

/** Changes with each attempt of an action that ends without a result. A stop that waits for the attempt must hear of that. */
export function countFailedAttempts({ spec, status }: Pick<HookRun, 'spec' | 'status'>): number {
  const isAction = (name: string): boolean =>
    spec.metrics.some((metric) => metric.name === name && resolveMetricRules(metric).mode === 'one-shot');
  return (status?.metricResults ?? []).reduce(
    (sum, { name, consecutiveError = 0 }) => sum + (isAction(name) ? consecutiveError : 0),
    0,
  );
}
