/** The summary fields that `kubectl get` and `holdfast get` print: metric, value and next measurement time. */

import type { HookRunSpec, HookRunStatus, MetricResult } from '../../crds/hook-run.ts';
import { truncateText } from '../util/truncate.ts';
import { findMetricResult } from './find-result.ts';
import { isFailurePhase, isTerminal } from './phases.ts';
import { planMeasurements } from './schedule.ts';

/** Fits a table column. */
const MAX_VALUE_LENGTH = 64;

/**
 * Returns the first result in a failure phase, else the first unsuccessful one, else the last. Undefined if nothing was
 * measured.
 */
export function findPrimaryResult(spec: HookRunSpec, status: HookRunStatus): MetricResult | undefined {
  const results = spec.metrics.flatMap(({ name }) => findMetricResult(status, name) ?? []);
  return (
    results.find(({ phase }) => isFailurePhase(phase)) ??
    results.find(({ phase }) => phase !== 'Successful') ??
    results.at(-1)
  );
}

/** Returns `status` with its summary fields recomputed. */
export function summarize(spec: HookRunSpec, status: HookRunStatus, nowMs: number): HookRunStatus {
  const { metric: _metric, value: _value, nextMeasurementAt: _next, ...base } = status;
  const primary = findPrimaryResult(spec, base);
  const value = primary?.measurements?.findLast((measurement) => measurement.value !== undefined)?.value;
  const nextAtMs = isTerminal(base.phase) ? undefined : nextMeasurementMs(spec, base, nowMs);
  return {
    ...base,
    ...(primary !== undefined && { metric: primary.name }),
    ...(value !== undefined && { value: truncateText(value, MAX_VALUE_LENGTH) }),
    ...(nextAtMs !== undefined && { nextMeasurementAt: new Date(nextAtMs).toISOString() }),
  };
}

function nextMeasurementMs(spec: HookRunSpec, status: HookRunStatus, nowMs: number): number | undefined {
  const { due, nextAtMs } = planMeasurements({ ...spec, activeDeadlineSeconds: undefined }, status, nowMs);
  return due.length > 0 ? nowMs : nextAtMs;
}
