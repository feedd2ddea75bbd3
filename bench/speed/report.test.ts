import { expect, test } from 'vitest';
import type { CpuTime } from '../cpu-time.ts';
import type { Timing } from '../timing.ts';
import type { ContenderResult } from './measure.ts';
import { formatSpeedReport } from './report.ts';

const SIZES = { pods: 1_000, workloads: 100, podsEach: 10 };

function aTiming(podsPerSecond: number, cpuMs: CpuTime = {}): Timing {
  return { seconds: 1_000 / podsPerSecond, podsPerSecond, firstWriteMs: 1, cpuMs };
}

const native: ContenderResult = {
  contender: 'native',
  create: aTiming(80),
  many: aTiming(25, { 'kube-controller-manager': 9_000, 'kube-apiserver': 40_000 }),
  edit: { firstWriteMs: [90, 30, 33] },
  peakMemoryMb: 141,
};
const rolling: ContenderResult = {
  contender: 'rolling',
  create: aTiming(40),
  many: aTiming(20, { 'kube-controller-manager': 2_000, 'kube-apiserver': 35_000, operator: 12_000, temporal: 8_000 }),
  edit: { firstWriteMs: [95], history: { events: 50, workflowTasks: 9, activities: 3, localActivities: 4 } },
  peakMemoryMb: 380,
};

test('reports each contender beside the native controller, with the aims', () => {
  const text = formatSpeedReport({ ...SIZES, contenders: [native, rolling] });
  expect(text).toMatch(/^create 1 x 1000, pods\/s +80\.0 +40\.0$/m);
  expect(text).toMatch(/^create 1 x 1000, of native +- +0\.50 +0\.9$/m);
  expect(text).toMatch(/^roll 100 x 10, of native +- +0\.80 +0\.8, in place too$/m);
  expect(text).toMatch(/: controller +9\.0 +12\.0$/m);
  expect(text).toMatch(/: both +9\.0 +20\.0 +30$/m);
  expect(text).toMatch(/: all processes +49\.0 +57\.0$/m);
  expect(text).toMatch(/^edit to first pod write, ms +33 +95 +100$/m);
  expect(text).toMatch(/^rollout of 10 pods: history events +- +50$/m);
});

test('omits rows that did not run, and ratios without the native controller', () => {
  const text = formatSpeedReport({ ...SIZES, contenders: [rolling] });
  expect(text).toMatch(/^roll 100 x 10, pods\/s +20\.0$/m);
  expect(text).not.toMatch(/roll 1 x|of native/);
});
