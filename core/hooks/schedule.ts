/** Schedules the measurements of a HookRun. */

import type { HookRun, HookRunSpec, HookRunStatus, MetricResult } from '../../crds/hook-run.ts';
import type { Metric } from '../../crds/metric.ts';
import { expiresAtMs } from './expiry.ts';
import { findMetricResult } from './find-result.ts';
import { resolveMetricRules } from './metric-defaults.ts';
import { isTerminal } from './phases.ts';

/** Work overdue by this long suggests that no workflow is running. An active run writes its status every 10 s. */
const OVERDUE_MS = 60_000;

/**
 * `due` metrics are measured now, concurrently. `nextAtMs` is the next due time or the deadline, whichever is earlier.
 */
export interface MeasurementPlan {
  due: Metric[];
  nextAtMs: number | undefined;
}

/** With the Ordered policy, only the first unfinished metric is eligible. */
export function planMeasurements(spec: HookRunSpec, status: HookRunStatus, nowMs: number): MeasurementPlan {
  const unfinished = spec.metrics
    .map((metric) => ({ metric, result: findMetricResult(status, metric.name) }))
    .filter(({ result }) => !isTerminal(result?.phase));
  const candidates = spec.policy === 'Ordered' ? unfinished.slice(0, 1) : unfinished;
  const startedAtMs = Date.parse(status.startedAt ?? '') || nowMs;
  const timed = candidates.map(({ metric, result }) => ({ metric, dueMs: dueAtMs(metric, result, startedAtMs) }));
  const later = [...timed.map(({ dueMs }) => dueMs), deadlineMs(spec, startedAtMs)].filter(
    (ms) => ms > nowMs && Number.isFinite(ms),
  );
  return {
    due: timed.filter(({ dueMs }) => dueMs <= nowMs).map(({ metric }) => metric),
    nextAtMs: unfinished.length > 0 && later.length > 0 ? Math.min(...later) : undefined,
  };
}

/** Returns the deadline in epoch milliseconds, or Infinity if there is none. */
export function deadlineMs({ activeDeadlineSeconds }: HookRunSpec, startedAtMs: number): number {
  return startedAtMs + (activeDeadlineSeconds ?? Number.POSITIVE_INFINITY) * 1000;
}

/** Returns the next measurement time of an unfinished metric, in epoch milliseconds. */
function dueAtMs(metric: Metric, result: MetricResult | undefined, startedAtMs: number): number {
  const { initialDelayMs, intervalMs } = resolveMetricRules(metric);
  const last = result?.measurements?.at(-1);
  if (last === undefined) return startedAtMs + initialDelayMs;
  const resumeAtMs = Date.parse(last.resumeAt ?? '');
  if (!Number.isNaN(resumeAtMs)) return resumeAtMs;
  return (Date.parse(last.finishedAt ?? last.startedAt ?? '') || startedAtMs) + intervalMs;
}

/**
 * Reports whether the run appears to have no workflow: it has not started, its termination is pending, or a
 * measurement, its deadline or its deletion is overdue.
 */
export function isHookRunUnattended(run: Pick<HookRun, 'metadata' | 'spec' | 'status'>, nowMs: number): boolean {
  const { spec, status } = run;
  const expiresAt = expiresAtMs(run);
  if (isTerminal(status?.phase)) return expiresAt !== undefined && nowMs > expiresAt + OVERDUE_MS;
  if (status?.startedAt === undefined || spec.terminate === true) return true;
  const cutoffMs = nowMs - OVERDUE_MS;
  if (cutoffMs > deadlineMs(spec, Date.parse(status.startedAt))) return true;
  return planMeasurements(spec, status, cutoffMs).due.length > 0;
}
