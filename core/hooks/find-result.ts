/** Workflows import this file, so it must not pull in the scheduling of hooks. */
import type { HookRunStatus, MetricResult } from '../../crds/hook-run.ts';

export function findMetricResult(status: HookRunStatus, metricName: string): MetricResult | undefined {
  return status.metricResults?.find(({ name }) => name === metricName);
}
