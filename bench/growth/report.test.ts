import { expect, test } from 'vitest';
import type { GrowthResult } from './measure.ts';
import { formatGrowthLine } from './report.ts';

const result: GrowthResult = {
  contender: 'rolling',
  unit: 'workload',
  workloads: 100,
  podsEach: 10,
  create: { seconds: 20, podsPerSecond: 50, firstWriteMs: 1, cpuMs: { operator: 5_000 } },
  roll: { seconds: 40, podsPerSecond: 25, firstWriteMs: 1, cpuMs: { operator: 12_000 } },
  memoryMb: { empty: 250, peak: 350 },
};

test('divides time, CPU time and added memory by the unit that grows', () => {
  expect(formatGrowthLine(result)).toBe(
    'rolling, 100 x 10, per workload: create 200.0 ms (controller CPU 50.0 ms), ' +
      'roll 400.0 ms (controller CPU 120.0 ms), memory 1000.0 KB (from 250 to 350 MB)',
  );
  expect(formatGrowthLine({ ...result, unit: 'pod' })).toContain('per pod: create 20.0 ms (controller CPU 5.0 ms)');
});

test('reports zero idle events', () => {
  expect(formatGrowthLine({ ...result, idleSeconds: 60, idleEvents: 0 })).toContain('0 history events in 60 idle');
});
