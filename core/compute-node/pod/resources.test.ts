import { expect, test } from 'vitest';
import type { Placement } from '../../../crds/compute/allocation.ts';
import type { LimitRange } from '../../../crds/limit-range.ts';
import { agentResources, qemuResources } from './resources.ts';

type Limit = Partial<NonNullable<NonNullable<LimitRange['spec']>['limits']>[number]>;
type Resources = Record<'requests' | 'limits', Record<'cpu' | 'memory', string>>;

/** Each resource as [request, limit], for a VM with 512 MiB of pod memory at an overcommit of 4. */
function resourcesFor(limits: Limit[], vcpus = 1) {
  const input = {
    placement: { cpuMillis: vcpus * 250, memoryMiB: 512 } as Placement,
    limitRanges: limits.map((limit) => ({
      metadata: { name: 'a' },
      spec: { limits: [{ type: 'Container', ...limit }] },
    })),
  };
  const amounts = (resources: object, name: 'cpu' | 'memory'): [number, number] => {
    const { requests, limits } = resources as Resources;
    return [Number.parseInt(requests[name], 10), Number.parseInt(limits[name], 10)];
  };
  const [agent, qemu] = [agentResources(input), qemuResources(input, vcpus, false)];
  return {
    agentCpu: amounts(agent, 'cpu'),
    qemuCpu: amounts(qemu, 'cpu'),
    agentMemory: amounts(agent, 'memory'),
    qemuMemory: amounts(qemu, 'memory'),
  };
}

const ratio = (cpu: string, memory = cpu): Limit => ({ maxLimitRequestRatio: { cpu, memory } });
const UNRESTRICTED = { agentCpu: [62, 1000], qemuCpu: [188, 2000], agentMemory: [96, 256], qemuMemory: [416, 416] };

test.each<[string, Limit[], object]>([
  ['no LimitRange', [], {}],
  ['a ratio that the pod meets', [ratio('20')], {}],
  ['ratios', [ratio('10', '2')], { agentCpu: [62, 620], qemuCpu: [188, 1880], agentMemory: [96, 192] }],
  ["a pod's ratio", [{ type: 'Pod', ...ratio('20', '2') }], { agentMemory: [96, 192] }],
  ['the stricter of two ratios', [ratio('20', '2'), ratio('30', '1500m')], { agentMemory: [96, 144] }],
  [
    'a ratio of 1',
    [ratio('1')],
    { agentCpu: [62, 62], qemuCpu: [188, 188], agentMemory: [144, 144], qemuMemory: [368, 368] },
  ],
  [
    'minimums',
    [{ min: { cpu: '100m', memory: '128Mi' } }],
    { agentCpu: [100, 1000], qemuCpu: [150, 2000], agentMemory: [128, 256], qemuMemory: [384, 384] },
  ],
  ['a maximum', [{ max: { cpu: '1' } }], { qemuCpu: [188, 1000] }],
  [
    'a maximum below the vCPUs, which is not met',
    [{ max: { cpu: '500m' } }],
    { agentCpu: [62, 500], qemuCpu: [188, 1000] },
  ],
  ["a pod's minimum", [{ type: 'Pod', min: { memory: '128Mi' } }], {}],
])('the resources for %s', (_, limits, changes) => {
  expect(resourcesFor(limits)).toEqual({ ...UNRESTRICTED, ...changes });
});

test.each([1000, 1100, 1250, 1333, 2000, 3000, 4000])(
  'meets a ratio of %im and keeps the sum of requests',
  (millis) => {
    for (const vcpus of [1, 2, 3, 8, 64]) {
      const resources = resourcesFor([ratio(`${millis}m`)], vcpus);
      for (const [request, limit] of Object.values(resources)) {
        expect(limit).toBeGreaterThanOrEqual(request);
        expect((limit / request) * 1000).toBeLessThanOrEqual(millis);
      }
      expect(resources.agentCpu[0] + resources.qemuCpu[0]).toBe(vcpus * 250);
      expect(resources.agentMemory[0] + resources.qemuMemory[0]).toBe(512);
      expect(resources.agentMemory[1]).toBeGreaterThanOrEqual(144);
    }
  },
);
