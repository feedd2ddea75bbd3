/** Renders the metrics and recent measurements of a HookRun. */

import { countMeasurements } from '../core/hooks/metric-result.ts';
import type { HookRun, MetricResult } from '../crds/hook-run.ts';
import { formatTable, formatTimeSince, type TableFit } from './table.ts';

/** Keeps values and messages short enough to fit on a terminal line with the other columns. */
const MAX_CELL_LENGTH = 60;
/** For each metric. A run can store more, which would push the table of metrics off the screen. */
const MAX_LISTED_MEASUREMENTS = 10;

/** Renders a table of metrics and a table of measurements, newest first. Empty before the first measurement. */
export function renderHookRun({ status }: HookRun, nowMs: number, width = Number.POSITIVE_INFINITY): string {
  const fit = { width, overflow: ['MESSAGE', 'VALUE', 'INCONCLUSIVE'] };
  const results = status?.metricResults ?? [];
  if (results.length === 0) return '';
  return `${renderMetrics(results, fit)}\n\n${renderMeasurements(results, nowMs, fit)}`;
}

function renderMetrics(results: readonly MetricResult[], fit: TableFit): string {
  const rows = results.map((result) => {
    const { name, phase, successful = 0, failed = 0, inconclusive = 0, error = 0, message = '' } = result;
    const counts = [countMeasurements(result), successful, failed, inconclusive, error];
    return [name, phase, ...counts.map(String), message.slice(0, MAX_CELL_LENGTH)];
  });
  return formatTable(
    ['METRIC', 'PHASE', 'MEASURED', 'SUCCESSFUL', 'FAILED', 'INCONCLUSIVE', 'ERROR', 'MESSAGE'],
    rows,
    fit,
  );
}

function renderMeasurements(results: readonly MetricResult[], nowMs: number, fit: TableFit): string {
  const listed = results.flatMap(({ name, measurements = [] }) =>
    measurements.slice(-MAX_LISTED_MEASUREMENTS).map((each) => ({ name, ...each })),
  );
  const newestFirst = listed.toSorted((a, b) => (b.finishedAt ?? '').localeCompare(a.finishedAt ?? ''));
  const rows = newestFirst.map(({ name, phase, finishedAt, value = '', message = '' }) => [
    ...[formatTimeSince(finishedAt, nowMs), name, phase],
    ...[value.slice(0, MAX_CELL_LENGTH), message.slice(0, MAX_CELL_LENGTH)],
  ]);
  const table = formatTable(['AGO', 'METRIC', 'PHASE', 'VALUE', 'MESSAGE'], rows, fit);
  const earlier = results.flatMap(({ measurements = [] }) => measurements).length - listed.length;
  return earlier === 0 ? table : `${table}\n... and ${earlier} earlier, which -o json shows`;
}
