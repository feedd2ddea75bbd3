import { expect, it } from 'vitest';
import { findGrowthLimit } from './autoscaler.ts';

const resource = (name: string, percent: number) => [
  { resource: { name, target: { averageUtilization: 80 } } },
  { resource: { name, current: { averageUtilization: percent, averageValue: '56Mi' } } },
];
const bytes = (averageValue: string) => [
  { containerResource: { name: 'memory', target: { averageValue: '1Gi' } } },
  { containerResource: { name: 'memory', current: { averageValue } } },
];
const latency = [{ external: { target: { value: '1' } } }, { external: { current: { value: '700m' } } }];
const unread = [resource('cpu', 0)[0]!, {}];
const NONE = Number.POSITIVE_INFINITY;

/** Each metric is a pair of its spec and its status. */
function anAutoscaler(metrics: object[][]) {
  const [spec, currentMetrics] = [0, 1].map((side) => metrics.map((metric) => metric[side]!));
  return {
    metadata: { name: 'web' },
    spec: { minReplicas: 4, metrics: spec },
    status: { desiredReplicas: 6, currentMetrics },
  };
}

it.each([
  ['memory under its target', [resource('memory', 56)], 4],
  ['memory as an amount', [bytes('700Mi')], 4],
  ['a value that no pod shares', [latency], 4],
  ['memory above its target', [bytes('1200Mi')], NONE],
  ['CPU alone', [resource('cpu', 56)], NONE],
  ['memory, and CPU that needs five pods', [resource('memory', 56), resource('cpu', 50)], 5],
  ['memory, and CPU without a reading', [resource('memory', 56), unread], 4],
  ['memory without a reading', [[resource('memory', 0)[0]!, {}]], NONE],
])('with %s, eight pods and six replicas', (_, metrics, limit) => {
  expect(findGrowthLimit(anAutoscaler(metrics), 6, 8)).toBe(limit);
});

it('follows a person who scales out because a metric is broken', () => {
  expect(findGrowthLimit(anAutoscaler([resource('memory', 56), unread]), 9, 8)).toBe(NONE);
});
