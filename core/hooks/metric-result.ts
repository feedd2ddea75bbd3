/** Folds measurements into a metric's result. A terminal result never changes. */

import type { HookPhase } from '../../crds/hook-phase.ts';
import type { Measurement, MetricResult } from '../../crds/hook-run.ts';
import type { Metric } from '../../crds/metric.ts';
import { truncateText } from '../util/truncate.ts';
import { startsWithMetric } from './condition-text.ts';
import { DEFAULT_KEPT_MEASUREMENTS } from './kept-measurements.ts';
import { type MetricRules, resolveMetricRules } from './metric-defaults.ts';
import { isTerminal } from './phases.ts';

/** Older measurements are truncated: 64 metrics with ten long responses each would exceed the object size limit. */
const EARLIER_VALUE_LENGTH = 64;
const EARLIER_MESSAGE_LENGTH = 128;

/** Timestamps are ISO 8601. */
export interface FinishedMeasurement extends Measurement {
  phase: 'Successful' | 'Failed' | 'Inconclusive' | 'Error';
  startedAt: string;
  finishedAt: string;
  /** Stored once for the metric. */
  query?: string;
}

/** An asynchronous measurement, such as a Job. It is polled again at `resumeAt` and counted only when it finishes. */
export interface RunningMeasurement extends Measurement {
  phase: 'Running';
  message: string;
  /** Set once the measured operation is known to have started. */
  startedAt?: string;
  resumeAt: string;
}

type Counters = Required<
  Pick<
    MetricResult,
    'count' | 'successful' | 'failed' | 'inconclusive' | 'error' | 'consecutiveError' | 'consecutiveSuccessful'
  >
>;

/** Adds a finished measurement. `result` is undefined for the first one. */
export function applyMeasurement(
  metric: Metric,
  result: MetricResult | undefined,
  { query, ...measurement }: FinishedMeasurement,
  kept = DEFAULT_KEPT_MEASUREMENTS,
): MetricResult {
  if (result !== undefined && isTerminal(result.phase)) return result;
  const counters = updateCounters(result, measurement.phase);
  const { phase, message } = computePhase(metric, counters, measurement);
  const measurements = trimMeasurements([...finishedMeasurements(result), measurement], kept);
  return {
    name: metric.name,
    phase,
    ...counters,
    ...(message !== undefined && { message }),
    ...(query && { query }),
    measurements,
  };
}

/** Records a running measurement, replacing its previous entry. */
export function applyRunningMeasurement(
  metric: Metric,
  result: MetricResult | undefined,
  measurement: RunningMeasurement,
  kept = DEFAULT_KEPT_MEASUREMENTS,
): MetricResult {
  if (result !== undefined && isTerminal(result.phase)) return result;
  const measurements = trimMeasurements([...finishedMeasurements(result), measurement], kept);
  return { ...result, name: metric.name, phase: 'Running', message: measurement.message, measurements };
}

/** Returns the most recent measurements, oldest first. */
export function trimMeasurements(measurements: readonly Measurement[], kept: number): Measurement[] {
  const recent = measurements.slice(-kept);
  return recent.map((measurement, index) =>
    index === recent.length - 1 ? measurement : truncateMeasurement(measurement),
  );
}

function truncateMeasurement({ value, message, ...measurement }: Measurement): Measurement {
  return {
    ...measurement,
    ...(message !== undefined && { message: truncateText(message, EARLIER_MESSAGE_LENGTH) }),
    ...(value !== undefined && { value: truncateText(value, EARLIER_VALUE_LENGTH) }),
  };
}

export function finishedMeasurements(result: MetricResult | undefined): Measurement[] {
  return (result?.measurements ?? []).filter(({ finishedAt }) => finishedAt !== undefined);
}

export function findRunningMeasurement({ measurements }: Pick<MetricResult, 'measurements'>): Measurement | undefined {
  const last = measurements?.at(-1);
  return last !== undefined && last.finishedAt === undefined && last.resumeAt !== undefined ? last : undefined;
}

/** Includes errors. The total is monotonic, so it shows which of two results is newer. */
export function countMeasurements({ count = 0, error = 0 }: MetricResult): number {
  return count + error;
}

function updateCounters(result: Partial<MetricResult> = {}, phase: FinishedMeasurement['phase']): Counters {
  const isError = phase === 'Error';
  return {
    count: (result.count ?? 0) + (isError ? 0 : 1),
    successful: (result.successful ?? 0) + (phase === 'Successful' ? 1 : 0),
    failed: (result.failed ?? 0) + (phase === 'Failed' ? 1 : 0),
    inconclusive: (result.inconclusive ?? 0) + (phase === 'Inconclusive' ? 1 : 0),
    error: (result.error ?? 0) + (isError ? 1 : 0),
    consecutiveError: isError ? (result.consecutiveError ?? 0) + 1 : 0,
    consecutiveSuccessful: phase === 'Successful' ? (result.consecutiveSuccessful ?? 0) + 1 : 0,
  };
}

interface PhaseResult {
  phase: HookPhase;
  message?: string;
}

/** Order matters: the first matching rule decides the phase. */
function computePhase(metric: Metric, counters: Counters, last: FinishedMeasurement): PhaseResult {
  const rules = resolveMetricRules(metric);
  const { failed, inconclusive, successful, consecutiveError, consecutiveSuccessful } = counters;
  const end = (phase: HookPhase, verb: string, count: number, what: string): PhaseResult => {
    const cause = describeLast(metric.name, verb, last);
    return { phase, message: count === 1 ? cause : `${cause}; ${count} ${what}` };
  };
  if (failed > rules.failureLimit) return end('Failed', 'failed', failed, 'failed measurements');
  if (successful >= rules.successes) return { phase: 'Successful' };
  if (inconclusive > rules.inconclusiveLimit)
    return end('Inconclusive', 'was inconclusive', inconclusive, 'inconclusive measurements');
  if (consecutiveError > rules.consecutiveErrorLimit)
    return end('Error', 'could not be measured', consecutiveError, 'errors in a row');
  if (consecutiveSuccessful >= rules.consecutiveSuccesses) return { phase: 'Successful' };
  const tries = counters.count + (rules.exhaustedResult === 'Successful' ? counters.error : 0);
  if (tries < rules.count) return { phase: 'Running' };
  if (!requiresSuccesses(rules)) return { phase: 'Successful' };
  const tooFew = `measured ${tries} times with ${successful} successes, too few`;
  const hasCause = last.phase !== 'Successful' && Boolean(last.message);
  return {
    phase: rules.exhaustedResult,
    message: hasCause ? `${describeLast(metric.name, 'did not succeed', last)}; ${tooFew}` : tooFew,
  };
}

const requiresSuccesses = ({ mode, successes, consecutiveSuccesses }: MetricRules): boolean =>
  mode === 'counted' && (Number.isFinite(successes) || Number.isFinite(consecutiveSuccesses));

function describeLast(name: string, verb: string, { message = '' }: FinishedMeasurement): string {
  if (message === '') return verb;
  return startsWithMetric(name, message) ? message : `${verb}: ${message}`;
}
