/** Judges a HookRun that is still measuring. Its limits tolerate some failures, so not having failed is no evidence. */
import type { HookRun } from '../../crds/hook-run.ts';
import { parseTimestampMs } from '../util/timestamps.ts';
import { resolveMetricRules } from './metric-defaults.ts';
import { finishedMeasurements } from './metric-result.ts';

/** For the time that a measurement takes, and for its status write. */
const OVERDUE_AFTER_MS = 10_000;

/** Says which metric lacks a latest measurement that succeeded, and that was not overdue at `sinceMs`. */
export function findMissingSuccess({ spec, status }: HookRun, sinceMs: number): string | undefined {
  for (const metric of spec.metrics) {
    const result = status?.metricResults?.find(({ name }) => name === metric.name);
    if (result?.phase === 'Successful') continue;
    const last = finishedMeasurements(result).at(-1);
    if (last === undefined) return `metric ${metric.name} has no measurement yet`;
    if (last.phase !== 'Successful') return `the latest measurement of metric ${metric.name} is ${last.phase}`;
    const nextAtMs = parseTimestampMs(last.finishedAt) + resolveMetricRules(metric).intervalMs;
    if (nextAtMs + OVERDUE_AFTER_MS < sinceMs) return `metric ${metric.name} has no recent measurement`;
  }
  return undefined;
}
