import { describe, expect, test } from 'vitest';
import type { Allocation } from '../../../crds/compute/allocation.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import { computeNode } from '../../../test/support/fixtures/compute-nodes.ts';
import {
  clusterInventory,
  DEFAULT_POLICY,
  nodeInventory,
  placementInput,
  withPlacement,
} from '../../../test/support/fixtures/placement.ts';
import { podMemoryMiB } from '../overhead.ts';
import { place, stillFits } from './place.ts';
import type { NodeInventory, Resources } from './types.ts';

const NODE = nodeInventory('n1', [
  [4, 8192],
  [4, 8192],
]);
const MEMORY = podMemoryMiB({ vcpus: 1, memoryMiB: 128 });
const PINNED = { resources: { vcpus: 2, memoryMiB: 128 }, numa: { policy: 'SingleNode', pinCPUs: true } };
const GROUP = { placement: { antiAffinityGroup: 'db' } };

const input = (spec: object, nodes: Partial<NodeInventory>[] = [{}], others: ComputeNode[] = []) =>
  placementInput(computeNode('vm', spec), {
    clusters: [clusterInventory('a', { nodes: nodes.map((node) => ({ ...NODE, ...node })) })],
    others,
  });
const using = (used: Partial<Resources>) => ({ otherPods: { ...NODE.otherPods, ...used } });
const tainted = (effect: string) => ({ taints: [{ key: 'gpu', effect }] });
const other = (allocation: Partial<Allocation>, spec = {}) => withPlacement(computeNode('other', spec), allocation);
const noCapacity = (text: string) => ({ reason: 'NoCapacity', message: expect.stringContaining(text) });

test.each<[string, object, Partial<NodeInventory>]>([
  ['spec.placement.nodeName', { placement: { nodeName: 'n2' } }, {}],
  ['spec.placement.nodeSelector', { placement: { nodeSelector: { disk: 'ssd' } } }, {}],
  ['not ready or cordoned', { placement: { nodeName: 'n1' } }, { isSchedulable: false }],
  ['spec.placement.tolerations', {}, tainted('NoSchedule')],
  ['spec.placement.tolerations', {}, tainted('NoExecute')],
  ['fewer CPUs than spec.resources.vcpus', { resources: { vcpus: 9, memoryMiB: 128 } }, {}],
  ['insufficient CPU for spec.resources.vcpus', {}, using({ cpuMillis: 7751 })],
  ['spec.resources.memoryMiB', {}, using({ memoryMiB: 16_385 - MEMORY })],
  ['spec.resources.memoryMiB', {}, { allocatable: { cpuMillis: 0, memoryMiB: 0, pods: 0 } }],
  ['too many pods', {}, using({ pods: 110 })],
])('a node is rejected with "%s" (%#)', (text, spec, node) => {
  expect(place(input(spec, [node]))).toMatchObject(noCapacity(text));
});

test.each<[string, object, Partial<NodeInventory>]>([
  ['matching labels', { placement: { nodeSelector: { disk: 'ssd' } } }, { labels: { disk: 'ssd' } }],
  ['a tolerated taint', { placement: { tolerations: [{ key: 'gpu', value: '' }] } }, tainted('NoSchedule')],
  ['a PreferNoSchedule taint', {}, tainted('PreferNoSchedule')],
  ['exactly enough room', {}, using({ cpuMillis: 7750, memoryMiB: 16_384 - MEMORY, pods: 109 })],
])('a node with %s is accepted', (_, spec, node) => {
  const allocation = {
    cluster: 'a',
    clusterUid: 'uid-a',
    node: 'n1',
    numaNode: 0,
    cpuMillis: 250,
    memoryMiB: MEMORY,
    machine: { vcpus: 1, memoryMiB: 128, networkMode: 'Nat' },
  };
  expect(place(input(spec, [node]))).toEqual({ allocation, rootStorage: 'NodeLocal', candidates: expect.any(Array) });
});

test('the message counts nodes by cause, and does not change with unrelated pods', () => {
  const result = (cpuMillis: number) =>
    place(input({}, [using({ cpuMillis }), { isSchedulable: false }, using({ cpuMillis })]));
  const causes = '1 not ready or cordoned, 2 had insufficient CPU for spec.resources.vcpus (a request of 250m)';
  expect(result(7800)).toMatchObject({ message: `Cluster a: 0/3 nodes are available: ${causes}` });
  expect(result(7900)).toEqual(result(7800));
});

test.each([
  [1, 1000],
  [1.5, 666],
  [3, 333],
  [5000, 1],
])('at overcommit %d, a vCPU requests %dm', (cpuOvercommit, cpuMillis) => {
  expect(place({ ...input({}), policy: { ...DEFAULT_POLICY, cpuOvercommit } })).toMatchObject({
    allocation: { cpuMillis },
  });
});

test('with policy None, a VM spans NUMA nodes and ignores their threshold', () => {
  const policy = { ...DEFAULT_POLICY, numaThresholdPercent: 10 };
  expect(place({ ...input({ resources: { vcpus: 8, memoryMiB: 12_000 } }), policy })).toHaveProperty('allocation');
});

test('memory reserved for the system is taken from each NUMA node', () => {
  const spec = { resources: { vcpus: 1, memoryMiB: 7000 }, numa: { policy: 'SingleNode' } };
  const allocatable = { ...NODE.allocatable, memoryMiB: 14_000 };
  expect(place(input(spec))).toHaveProperty('allocation');
  expect(place(input(spec, [{ allocatable }]))).toMatchObject(noCapacity('spec.numa.policy'));
});

test('an anti-affinity group applies within its namespace', () => {
  const member = other({}, GROUP);
  const stranger = { ...member, metadata: { name: 'other', namespace: 'elsewhere' } };
  expect(place(input(GROUP, [{}], [member]))).toMatchObject(noCapacity('spec.placement.antiAffinityGroup'));
  expect(place(input(GROUP, [{}], [stranger, other({})]))).toHaveProperty('allocation');
});

test('pinned CPUs are exclusive and not overcommitted', () => {
  const others = [other({ numaNode: 0, pinnedCPUs: [1, 2, 3] }), other({ numaNode: 1, pinnedCPUs: [6] })];
  const allocation = { numaNode: 1, pinnedCPUs: [5, 7], cpuMillis: 2000 };
  expect(place(input(PINNED, [{}], others))).toMatchObject({ allocation });
  expect(place(input(PINNED, [{}], [...others, other(allocation)]))).toMatchObject(noCapacity('spec.numa.pinCPUs'));
});

describe('stillFits', () => {
  const spec = { ...PINNED, ...GROUP };
  const node = { cluster: 'a', clusterUid: 'uid-a', node: 'n1' };
  const allocation = { ...node, numaNode: 0, pinnedCPUs: [0, 1], cpuMillis: 2000, memoryMiB: MEMORY };

  test.each<[string, ComputeNode, boolean]>([
    ['takes the other CPUs', other({ numaNode: 0, pinnedCPUs: [2, 3], cpuMillis: 2000 }), true],
    ['is on the same node name in another cluster', other({ cluster: 'b', memoryMiB: 16_384 }, GROUP), true],
    ['takes one of the CPUs', other({ numaNode: 0, pinnedCPUs: [1] }), false],
    ['fills the NUMA node', other({ numaNode: 0, memoryMiB: 8192 }), false],
    ['fills the node', other({ memoryMiB: 16_384 }), false],
    ['is in the same group', other({}, GROUP), false],
    ['proposes the same CPUs', computeNode('other', {}, { proposedPlacement: allocation }), false],
  ])('another VM %s', (_, vm, want) => {
    expect(stillFits(input(spec, [{}], [vm]), allocation)).toBe(want);
  });

  test.each([{ node: 'gone' }, { clusterUid: 'replaced' }, { numaNode: 2 }])('is false for %j', (change) => {
    expect(stillFits(input(spec), { ...allocation, ...change })).toBe(false);
  });
});

describe('nodes that failed their check', () => {
  const agentFailures = ['n3', 'n2'].map((name) => ({ name, message: `no KVM on ${name}` }));
  const placeBeside = (nodes: NodeInventory[], spec: object) =>
    place(placementInput(computeNode('vm', spec), { clusters: [clusterInventory('a', { nodes, agentFailures })] }));

  test('without Bridge mode, a node gets only VMs in User mode', () => {
    const nodes = [{ bridgeError: 'no TAP' }];
    for (const network of [{}, { mode: 'Nat' }, { mode: 'Attached', attachment: 'lan' }])
      expect(place(input({ network }, nodes))).toMatchObject(noCapacity('spec.network.mode User. Node n1: no TAP'));
    expect(place(input({ network: { mode: 'User' } }, nodes))).toMatchObject({ allocation: { node: 'n1' } });
  });

  test('a VM that fits nowhere has the reason of a node that it might have used', () => {
    expect(placeBeside([], {})).toMatchObject(noCapacity('node agent. Node n2, one of 2 that failed: no KVM on n2'));
    expect(placeBeside([NODE], { placement: { nodeName: 'n3' } })).toMatchObject(noCapacity('Node n3: no KVM on n3'));
    expect(JSON.stringify(placeBeside([NODE], { placement: { nodeName: 'n4' } }))).not.toContain('KVM');
  });
});
