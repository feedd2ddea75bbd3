/** Tells from a HookRun's status whether one of its steps is under way. The status shows a request only once it has ended. */
import type { HookRun, HookRunStatus, MetricResult } from '../../crds/hook-run.ts';
import type { Metric } from '../../crds/metric.ts';
import { findMetricResult } from '../hooks/find-result.ts';
import { DEFAULT_ERROR_LIMIT, resolveMetricRules } from '../hooks/metric-defaults.ts';
import { findRunningMeasurement } from '../hooks/metric-result.ts';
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

/** A step's attempts count until its first answer, and no longer than the default limit. Later there might never be a gap. */
const MAX_ATTEMPTS = DEFAULT_ERROR_LIMIT + 1;

const countErrors = ({ count = 0, consecutiveError = 0 }: Partial<MetricResult> = {}): number =>
  count > 0 ? MAX_ATTEMPTS : Math.min(consecutiveError, MAX_ATTEMPTS);

/** The latest time at which the attempt that is under way has begun. Undefined if there is none. */
function findBeginMs({ metadata, spec, status = {} }: HookRun, metric: Metric, nowMs: number): number | undefined {
  const result = findMetricResult(status, metric.name);
  if (metric.provider?.players || countErrors(result) === MAX_ATTEMPTS) return undefined;
  const running = result && findRunningMeasurement(result);
  if (running !== undefined) return parseTimestampMs(running.startedAt) || 0;
  if (!planMeasurements(spec, status, nowMs + LEAD_MS).due.includes(metric)) return undefined;
  const before = spec.policy === 'Ordered' ? (status.metricResults ?? []) : [result];
  const ends = before.map((each) => each?.measurements?.at(-1)?.finishedAt);
  const times = [metadata.creationTimestamp, status.startedAt, ...ends].map((time) => parseTimestampMs(time) || 0);
  const { initialDelayMs, intervalMs } = resolveMetricRules(metric);
  return Math.max(...times) + Math.max(initialDelayMs, intervalMs);
}

/** Until when the step that is under way may last. 0 if there is none. */
export function getStepEndMs(run: HookRun, nowMs: number): number {
  if (isTerminal(run.status?.phase) || run.spec.terminate) return 0;
  const endsMs = run.spec.metrics.flatMap((metric) => {
    const beginMs = findBeginMs(run, metric, nowMs);
    return beginMs === undefined ? [] : beginMs + timeoutMsOf(metric) + OVERDUE_MS;
  });
  return Math.max(0, ...endsMs);
}

/** Such as a Job that cannot start. */
export function isStepOverdue(run: HookRun, nowMs: number): boolean {
  const endMs = getStepEndMs(run, nowMs);
  return run.status?.startedAt !== undefined && endMs > 0 && endMs <= nowMs;
}

export const isInStep = (run: HookRun, nowMs: number): boolean => nowMs < getStepEndMs(run, nowMs);

/** Changes whenever a step or one of its attempts ends. A stop that waits for that must hear of it. */
export const describeSteps = (status: HookRunStatus | undefined): string =>
  (status?.metricResults ?? []).map((result) => `${result.name}=${result.phase}/${countErrors(result)}`).join();
