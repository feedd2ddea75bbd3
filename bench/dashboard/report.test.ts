import { expect, test } from 'vitest';
import { formatDashboardReport } from './report.ts';
import type { Duration } from './timings.ts';

const ms = (medianMs: number): Duration => ({ medianMs, maxMs: medianMs + 50 });

test('compares each page with the list of its own objects', () => {
  const report = formatDashboardReport({
    size: { workloads: 1000, pods: 10_000 },
    overview: { shown: ms(600), change: ms(120), list: ms(200), scriptBytes: 31_240 },
    workload: { status: ms(300), pods: ms(1800), change: ms(250), list: ms(1200) },
    memory: [{ loads: 200, heapMb: 40.26, rssMb: 150.4, watches: { open: 6, closed: 0 } }],
  });
  expect(report.split('\n').map((line) => line.trim().replaceAll(/ {2,}/g, ' | '))).toEqual(
    expect.arrayContaining([
      'overview of 1000 workloads | 600 | 650 | 1000 | 200 | 3.00',
      'workload of 10000 pods: status | 300 | 350 | 2000 | 1200 | 0.25',
      'workload of 10000 pods: pods | 1800 | 1850 | 2000 | 1200 | 1.50',
      'change of one of those pods | 250 | 300 | 1000',
      'Compressed JavaScript of the first page: 31.2 KB (aim: under 150)',
      '200 | 40.3 | 150 | 6 | 0',
    ]),
  );
});
