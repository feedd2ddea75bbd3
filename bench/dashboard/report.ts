/** Formats the results of the `dashboard` part. */
import { formatTable } from '../../cli/table.ts';
import type { DashboardResult } from './measure.ts';
import type { MemorySample } from './page-loads.ts';
import { type Duration, ROUNDS } from './timings.ts';

const OVERVIEW_AIM_MS = 1_000;
const PAGE_AIM_MS = 2_000;
const CHANGE_AIM_MS = 1_000;

export function formatDashboardReport({ size, overview, workload, memory }: DashboardResult): string {
  const times = formatTable(
    ['UNTIL ON SCREEN', 'MEDIAN MS', 'MAX MS', 'AIM', 'PLAIN LIST MS', 'RATIO'],
    [
      formatTimeRow(`overview of ${size.workloads} workloads`, overview.shown, OVERVIEW_AIM_MS, overview.list),
      formatTimeRow(`workload of ${size.pods} pods: status`, workload.status, PAGE_AIM_MS, workload.list),
      formatTimeRow(`workload of ${size.pods} pods: pods`, workload.pods, PAGE_AIM_MS, workload.list),
      formatTimeRow('change of a workload in the overview', overview.change, CHANGE_AIM_MS),
      formatTimeRow('change of one of those pods', workload.change, CHANGE_AIM_MS),
    ],
  );
  return [
    `The dashboard in Chromium, ${ROUNDS} rounds with an empty browser cache.`,
    times,
    `Compressed JavaScript of the first page: ${(overview.scriptBytes / 1000).toFixed(1)} KB (aim: under 150)`,
    'The server after garbage collection (aim: flat, and no watch without a page).',
    formatTable(['PAGE LOADS', 'HEAP MB', 'RSS MB', 'WATCHES OF A PAGE', 'WATCHES LEFT'], memory.map(formatMemoryRow)),
  ].join('\n\n');
}

function formatTimeRow(label: string, { medianMs, maxMs }: Duration, aimMs: number, list?: Duration): string[] {
  const comparison = list ? [list.medianMs.toFixed(0), (medianMs / list.medianMs).toFixed(2)] : [];
  return [label, medianMs.toFixed(0), maxMs.toFixed(0), String(aimMs), ...comparison];
}

const formatMemoryRow = ({ loads, heapMb, rssMb, watches }: MemorySample): string[] =>
  [loads, heapMb.toFixed(1), rssMb.toFixed(0), watches.open, watches.closed].map(String);
