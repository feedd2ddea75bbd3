/** Folds measurements into a metric's result. A terminal result never changes. */

import type { HookPhase } from '../../crds/hook-phase.ts';
import type { Measurement, MetricResult } from '../../crds/hook-run.ts';
import type { Metric } from '../../crds/metric.ts';
import { truncateText } from '../util/truncate.ts';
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
  measurement: FinishedMeasurement,
  kept = DEFAULT_KEPT_MEASUREMENTS,
): MetricResult {
  if (result !== undefined && isTerminal(result.phase)) return result;
  const counters = updateCounters(result, measurement.phase);
  const { phase, message } = computePhase(resolveMetricRules(metric), counters, measurement);
  const measurements = trimMeasurements([...finishedMeasurements(result), measurement], kept);
  return { name: metric.name, phase, ...counters, ...(message !== undefined && { message }), measurements };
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
function computePhase(rules: MetricRules, counters: Counters, last: FinishedMeasurement): PhaseResult {
  const { failed, inconclusive, successful, consecutiveError, consecutiveSuccessful } = counters;
  if (failed > rules.failureLimit) return terminalResult('Failed', formatTimes(failed, 'failed'), last);
  if (successful >= rules.successes) return { phase: 'Successful' };
  if (inconclusive > rules.inconclusiveLimit)
    return terminalResult('Inconclusive', formatTimes(inconclusive, 'was inconclusive'), last);
  if (consecutiveError > rules.consecutiveErrorLimit) {
    const suffix = consecutiveError === 1 ? '' : ' in a row';
    return terminalResult('Error', `${formatTimes(consecutiveError, 'could not be measured')}${suffix}`, last);
  }
  if (consecutiveSuccessful >= rules.consecutiveSuccesses) return { phase: 'Successful' };
  const tries = counters.count + (rules.exhaustedResult === 'Successful' ? counters.error : 0);
  if (tries >= rules.count) return countReached(rules, tries, successful);
  return { phase: 'Running' };
}

function countReached(rules: MetricRules, tries: number, successful: number): PhaseResult {
  const requiresSuccesses = Number.isFinite(rules.successes) || Number.isFinite(rules.consecutiveSuccesses);
  if (rules.mode !== 'counted' || !requiresSuccesses) return { phase: 'Successful' };
  return { phase: rules.exhaustedResult, message: `measured ${tries} times with ${successful} successes, too few` };
}

function terminalResult(phase: HookPhase, summary: string, { message }: FinishedMeasurement): PhaseResult {
  return { phase, message: message === undefined || message === '' ? summary : `${summary}: ${message}` };
}

function formatTimes(count: number, summary: string): string {
  return count === 1 ? summary : `${summary} ${count} times`;
}
