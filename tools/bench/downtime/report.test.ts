import { expect, test } from 'vitest';
import type { Update } from './measure.ts';
import type { Method } from './methods.ts';
import { formatDowntimeReport } from './report.ts';

const update = (round: number, method: Method, downSeconds: number[], rolloutSeconds: number): Update => ({
  ...{ round, method, pullSeconds: 3 },
  ...{ downSeconds, rolloutSeconds, droppedConnections: 4 },
});

test('takes ratios within a round and a pull time, and averages the downtime over the servers', () => {
  const updates = [
    update(1, 'no-surge', [8, 8, 8, 8], 32),
    update(1, 'in-place', [4, 4, 4, 4], 20),
    update(1, 'surge', [8, 0, 8, 0], 16),
    { ...update(1, 'no-surge', [20, 20, 20, 20], 80), pullSeconds: 15 },
    { ...update(1, 'in-place', [4, 4, 4, 4], 32), pullSeconds: 15 },
    { ...update(1, 'surge', [20, 0, 20, 0], 40), pullSeconds: 15 },
    update(2, 'surge', [10, 0, 10, 0], 20),
    update(2, 'in-place', [4, 4, 4, 4], 20),
    update(2, 'no-surge', [10, 10, 10, 10], 40),
  ];
  const text = formatDowntimeReport({ rounds: 2, startSeconds: 3, updates });
  expect(text).toMatch(/^3 s +surge +5\.00 \(4\.00-5\.00\) +20\.0 \(16\.0-20\.0\) +8 of 8$/m);
  expect(text).toMatch(/^3 s +in-place +no-surge +0\.50 \(0\.40-0\.50\) +2\.00 \(1\.60-2\.00\)$/m);
  expect(text).toMatch(/^3 s +in-place +surge +1\.00 \(0\.80-1\.00\) +1\.00 \(0\.80-1\.00\)$/m);
  expect(text).toMatch(/^15 s +in-place +no-surge +0\.20 +2\.50$/m);
});
