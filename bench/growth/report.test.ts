import { expect, test } from 'vitest';
import type { Contender } from '../contenders.ts';
import type { CpuTime } from '../cpu-time.ts';
import type { GrowthResult } from './measure.ts';
import { formatGrowthReport } from './report.ts';

function aResult(contender: Contender, workloads: number, seconds: number, cpuMs: CpuTime): GrowthResult {
  const pods = workloads * 10;
  const roll = { pods, seconds, podsPerSecond: pods / seconds, firstWriteMs: 1, cpuMs, writes: {} };
  const memoryMb = { empty: 250, peak: 350 };
  return { contender, unit: 'workload', workloads, podsEach: 10, create: roll, roll, memoryMb };
}

const small = aResult('rolling', 100, 40, { operator: 12_000, temporal: 8_000, etcd: 30_000 });

test('compares the cost per pod of each contender with that at ten times the size', () => {
  const text = formatGrowthReport([
    aResult('native', 100, 50, { 'native-controllers': 5_000, etcd: 40_000 }),
    small,
    aResult('rolling', 300, 130, { operator: 40_000, temporal: 25_000, etcd: 90_000 }),
    aResult('rolling', 1_000, 600, { operator: 240_000, temporal: 88_000, etcd: 300_000 }),
    aResult('native', 1_000, 500, { 'native-controllers': 60_000, etcd: 520_000 }),
  ]);
  expect(text).toMatch(/^rolling +roll +100 x 10 +40\.0 +12\.0 +8\.0 +30\.0$/m);
  expect(text).toMatch(/^rolling +roll +100 x 10 to 1000 x 10 +1\.50 +2\.00 +1\.10 +1\.00$/m);
  expect(text).toMatch(/^native +roll +100 x 10 to 1000 x 10 +1\.00 +1\.20 +- +1\.30$/m);
  expect(text).not.toMatch(/300 x 10 to|to 300 x 10/);
});

test('divides added memory by the unit that grows, and reports zero idle events', () => {
  const text = formatGrowthReport([{ ...small, idle: { seconds: 60, events: 0 } }]);
  expect(text).toContain('from 250 to 350 MB, 1000.0 KB per workload; 0 history events in 60 idle seconds');
  expect(text).toContain('no ratio');
  expect(formatGrowthReport([{ ...small, unit: 'pod' }])).toContain('100.0 KB per pod');
});
