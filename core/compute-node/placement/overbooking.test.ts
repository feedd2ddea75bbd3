/** Places random VMs concurrently, as the controller does: propose from a stale view, then check against a current one. */
import { expect, test } from 'vitest';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import { Random } from '../../../test/model/random.ts';
import { deepFreeze } from '../../../test/support/deep-freeze.ts';
import { computeNode } from '../../../test/support/fixtures/compute-nodes.ts';
import {
  clusterInventory,
  type NumaSize,
  nodeInventory,
  withPlacement,
} from '../../../test/support/fixtures/placement.ts';
import { place, stillFits } from './place.ts';
import type { NodeInventory, PlacementInput, PlacementPolicy } from './types.ts';

type Zone = Pick<PlacementInput, 'clusters' | 'policy'>;

function randomZone(random: Random): Zone {
  const size = (): NumaSize => [2 + random.below(7), 4096 * (1 + random.below(3))];
  const node = (name: string): NodeInventory => ({
    ...nodeInventory(name, Array.from({ length: 1 + random.below(3) }, size)),
    otherPods: { cpuMillis: random.below(1000), memoryMiB: random.below(2048), pods: 100 + random.below(9) },
  });
  return {
    clusters: ['a', 'b'].map((name) => clusterInventory(name, { nodes: ['n1', 'n2'].map(node) })),
    policy: {
      cpuOvercommit: random.pick([1, 1.5, 3, 4])!,
      numaThresholdPercent: random.pick([75, 100])!,
      tieBreak: random.chance(0.5) ? 'pack' : 'spread',
    },
  };
}

const randomVm = (random: Random, name: string): ComputeNode =>
  computeNode(name, {
    resources: { vcpus: 1 + random.below(4), memoryMiB: 512 * (1 + random.below(8)) },
    numa: random.pick([{}, { policy: 'SingleNode' }, { policy: 'SingleNode', pinCPUs: true }]),
    placement: { antiAffinityGroup: random.pick(['db', undefined, undefined]) },
  });

function propose(input: PlacementInput): ComputeNode {
  const result = place(input);
  const clusters = input.clusters.toReversed().map((cluster) => ({ ...cluster, nodes: cluster.nodes.toReversed() }));
  expect(place({ ...input, clusters, others: input.others.toReversed() })).toEqual(result);
  if (!('allocation' in result)) return input.vm;
  expect(stillFits(input, result.allocation)).toBe(true);
  return { ...input.vm, status: { proposedPlacement: result.allocation } };
}

function expectNotOverbooked(node: NodeInventory, vms: ComputeNode[], policy: PlacementPolicy): void {
  const total = (list: ComputeNode[], key: 'cpuMillis' | 'memoryMiB') =>
    list.reduce((sum, vm) => sum + vm.status!.placement![key], 0);
  expect(node.otherPods.cpuMillis + total(vms, 'cpuMillis')).toBeLessThanOrEqual(node.allocatable.cpuMillis);
  expect(node.otherPods.memoryMiB + total(vms, 'memoryMiB')).toBeLessThanOrEqual(node.allocatable.memoryMiB);
  expect(node.otherPods.pods + vms.length).toBeLessThanOrEqual(node.allocatable.pods);
  expect(vms.filter(({ spec }) => spec.placement?.antiAffinityGroup).length).toBeLessThanOrEqual(1);
  for (const { id, cpus, memoryMiB } of node.numaNodes) {
    const bound = vms.filter(({ status }) => status?.placement?.numaNode === id);
    const share = policy.numaThresholdPercent / 100;
    expect(total(bound, 'cpuMillis')).toBeLessThanOrEqual(cpus.length * 1000 * share);
    expect(total(bound, 'memoryMiB')).toBeLessThanOrEqual(memoryMiB * share);
    const pinned = bound.flatMap(({ status }) => status?.placement?.pinnedCPUs ?? []);
    const wanted = bound.reduce((sum, { spec }) => sum + (spec.numa.pinCPUs ? spec.resources.vcpus : 0), 0);
    expect(cpus.filter((cpu) => pinned.includes(cpu))).toHaveLength(wanted);
  }
}

test.each(Array.from({ length: 25 }, (_, seed) => seed))('nothing is overbooked with seed %d', (seed) => {
  const random = new Random(seed);
  const zone = randomZone(random);
  deepFreeze(zone);
  let vms = Array.from({ length: 30 }, (_, index) => randomVm(random, `vm-${index}`));
  const history = [vms];
  let conflicts = 0;
  for (let step = 0; step < 200; step += 1) {
    const index = random.below(vms.length);
    const vm = vms[index]!;
    if (vm.status?.placement !== undefined) continue;
    const inputFrom = (view: ComputeNode[]): PlacementInput => ({ ...zone, vm, others: view.toSpliced(index, 1) });
    const proposal = vm.status?.proposedPlacement;
    let next: ComputeNode = { ...vm, status: {} };
    if (proposal === undefined) next = propose(inputFrom(random.pick(history.slice(-10))!));
    else if (stillFits(inputFrom(vms), proposal)) next = withPlacement(next, proposal);
    else conflicts += 1;
    vms = vms.with(index, next);
    history.push(vms);
  }
  expect(conflicts).toBeGreaterThan(0);
  expect(vms.filter(({ status }) => status?.placement).length).toBeGreaterThan(3);
  for (const { name, nodes } of zone.clusters) {
    for (const node of nodes) {
      const onNode = vms.filter(
        ({ status }) => status?.placement?.cluster === name && status.placement.node === node.name,
      );
      expectNotOverbooked(node, onNode, zone.policy);
    }
  }
});
