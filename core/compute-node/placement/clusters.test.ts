import { describe, expect, test } from 'vitest';
import { computeNodeStatusSchema } from '../../../crds/compute/compute-node-status.ts';
import { computeNode } from '../../../test/support/fixtures/compute-nodes.ts';
import {
  clusterInventory,
  nodeInventory,
  placementInput,
  withPlacement,
} from '../../../test/support/fixtures/placement.ts';
import { place } from './place.ts';
import type { ClusterInventory, PlacementInput } from './types.ts';

const VM = computeNode('vm');
const TWO = [clusterInventory('a'), clusterInventory('b')];
const TWO_NODES = [nodeInventory('n1'), nodeInventory('n2')];

function chosen(vm: PlacementInput['vm'], overrides: Partial<PlacementInput>): string {
  const result = place(placementInput(vm, overrides));
  return 'allocation' in result ? `${result.allocation.cluster}/${result.allocation.node}` : result.message;
}

describe('filters', () => {
  const taints = [{ key: 'team', value: 'db' }];
  const clusterSelector = { matchLabels: { disk: 'ssd' } };

  test.each<[string, object, Partial<ClusterInventory>, string]>([
    ['ZoneMismatch', { availabilityZone: 'west' }, {}, 'No ComputeCluster is in zone west (spec.availabilityZone)'],
    ['SelectorMismatch', { placement: { clusterSelector } }, {}, 'spec.placement.clusterSelector'],
    ['UntoleratedTaint', {}, { taints }, 'taint team=db is not in spec.placement.tolerations'],
    ['UntoleratedTaint', { placement: { tolerations: [{ key: 'team', value: 'web' }] } }, { taints }, 'team=db'],
    ['Cordoned', {}, { cordoned: true, isReachable: false }, 'spec.cordoned'],
    ['Unreachable', {}, { isReachable: false }, 'Cluster a: the cluster is unreachable'],
    ['NoNodes', {}, { nodes: [] }, 'node agent'],
  ])('%s for %j', (reason, spec, cluster, text) => {
    expect(place(placementInput(computeNode('vm', spec), { clusters: [clusterInventory('a', cluster)] }))).toEqual({
      reason: reason === 'NoNodes' ? 'NoCapacity' : 'NoMatchingCluster',
      message: expect.stringContaining(text),
      candidates: [{ cluster: 'a', reason, message: expect.any(String) }],
    });
  });

  test.each<[object, Partial<ClusterInventory>]>([
    [{ availabilityZone: 'east' }, {}],
    [{ availabilityZone: 'west' }, { availabilityZone: undefined }],
    [{ placement: { clusterSelector } }, { labels: { disk: 'ssd' } }],
    [{ placement: { tolerations: taints } }, { taints }],
    [{ placement: { tolerations: [{ key: 'team' }] } }, { taints }],
  ])('%j passes %j', (spec, cluster) => {
    expect(chosen(computeNode('vm', spec), { clusters: [clusterInventory('a', cluster)] })).toBe('a/n1');
  });

  test('with many clusters, the closest are reported and the status stays valid', () => {
    const cordoned = Array.from({ length: 50 }, (_, index) => clusterInventory(`c${index}`, { cordoned: true }));
    const full = clusterInventory('z', { nodes: [nodeInventory('n1', [[1, 64]])] });
    const result = place(placementInput(VM, { clusters: [...cordoned, full] }));
    expect(computeNodeStatusSchema.parse(result).candidates).toHaveLength(32);
    expect(result).toMatchObject({
      reason: 'NoCapacity',
      message: expect.stringMatching(/^Cluster z: 0\/1 .* 48 more/),
    });
  });
});

describe('scores', () => {
  test('the weight decides between equal clusters, and each candidate shows its terms', () => {
    const clusters = [clusterInventory('a'), clusterInventory('b', { weight: 51 })];
    expect(place(placementInput(VM, { clusters })).candidates).toEqual([
      { cluster: 'b', score: 545, reason: 'Selected', message: 'node n1: balance 300 + headroom 194 + weight 51' },
      { cluster: 'a', score: 544, reason: 'LowerScore', message: 'node n1: balance 300 + headroom 194 + weight 50' },
    ]);
  });

  test.each([
    ['a', 'b/n1'],
    ['b', 'a/n1'],
  ])('load on %s sends the VM to %s', (cluster, want) => {
    expect(chosen(VM, { clusters: TWO, others: [withPlacement(computeNode('other'), { cluster })] })).toBe(want);
  });

  test('equal clusters get about equal numbers of VMs', () => {
    const choices = Array.from({ length: 400 }, (_, index) => chosen(computeNode(`${index}-vm`), { clusters: TWO }));
    expect(Math.abs(choices.filter((choice) => choice === 'a/n1').length - 200)).toBeLessThan(40);
  });

  test('an anti-affinity group prefers another cluster over a higher weight', () => {
    const spec = { placement: { antiAffinityGroup: 'db' } };
    const clusters = [clusterInventory('a', { weight: 100, nodes: TWO_NODES }), clusterInventory('b', { weight: 0 })];
    expect(chosen(computeNode('vm', spec), { clusters, others: [withPlacement(computeNode('other', spec))] })).toBe(
      'b/n1',
    );
  });
});

test('two ComputeClusters that refer to one cluster share its capacity', () => {
  const others = [withPlacement(computeNode('other'), { memoryMiB: 16_384 })];
  expect(chosen(VM, { clusters: [clusterInventory('alias', { uid: 'uid-a' })], others })).toContain(
    'insufficient memory',
  );
});

test.each([
  [[], 'a/n1'],
  [['a/n1'], 'a/n2'],
  [['a/*'], 'b/n1'],
  [['a/n1', 'a/n2'], 'b/n1'],
  [['a/n1', 'b/n1', 'a/n2'], 'a/n2'],
  [['a/n2', 'a/n1', 'b/n1'], 'b/n1'],
])('failed nodes are tried last, oldest first: %j gives %s', (failedNodes, want) => {
  const clusters = [clusterInventory('a', { weight: 100, nodes: TWO_NODES }), clusterInventory('b')];
  expect(chosen(computeNode('vm', {}, { failedNodes }), { clusters })).toBe(want);
});

describe('a VM that is moved by nodeName', () => {
  const vm = withPlacement(
    computeNode('vm', { placement: { nodeName: 'n2', clusterSelector: { matchLabels: { x: 'y' } } } }),
  );
  const other = clusterInventory('b', { nodes: TWO_NODES, labels: { x: 'y' }, weight: 100 });

  test('stays in its cluster despite cordon, taints and selector', () => {
    const own = clusterInventory('a', { nodes: TWO_NODES, cordoned: true, taints: [{ key: 'old' }] });
    expect(chosen(vm, { clusters: [own, other] })).toBe('a/n2');
  });

  test('finds its cluster under a new name', () => {
    expect(chosen(vm, { clusters: [clusterInventory('new', { uid: 'uid-a', nodes: TWO_NODES }), other] })).toBe(
      'new/n2',
    );
  });

  test('does not follow the name to a different cluster', () => {
    expect(chosen(vm, { clusters: [{ ...other, name: 'a' }] })).toContain('within cluster a, which is unavailable');
  });
});
