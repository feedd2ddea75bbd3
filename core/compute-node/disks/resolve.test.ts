import { expect, test } from 'vitest';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import { computeNode } from '../../../test/support/fixtures/compute-nodes.ts';
import {
  clusterInventory,
  nodeInventory,
  placementInput,
  withPlacement,
} from '../../../test/support/fixtures/placement.ts';
import { onOwnNode, placeChange, withoutChange } from '../placement/change.ts';
import { place } from '../placement/place.ts';
import type { ClusterStorage, NodeInventory } from '../placement/types.ts';
import { pointsAtAnotherVmsDisk, type VolumeClaim } from './disk.ts';

const [OWN, FOREIGN, UNOWNED, COPIED] = [1, 2, 3, 4].map((digit) => `00000000-0000-4000-8000-00000000000${digit}`);
const OWNER = { namespace: 'default', name: 'old', uuid: 'u' };
const LOCAL = new Map([
  [OWN, { node: 'n2', owner: OWNER }],
  [FOREIGN, { node: 'n2', owner: { ...OWNER, namespace: 'other' } }],
  [UNOWNED, { node: 'n2' }],
  ['instance-vm', { node: 'n2' }],
]);
const CLAIMS: Record<string, Partial<VolumeClaim>> = {
  free: {},
  pinned: { nodeTerms: [{ matchFields: [{ key: 'metadata.name', operator: 'In', values: ['n2'] }] }] },
  leaving: { isTerminating: true },
  mounted: {},
};
const STORAGE: ClusterStorage = {
  isKnownIn: () => true,
  hasDefaultClass: () => false,
  findVolumeClaim: (_namespace, name) =>
    CLAIMS[name] && {
      name,
      volumeMode: 'Filesystem',
      isTerminating: false,
      isManaged: false,
      requestMiB: 1080,
      ...CLAIMS[name],
    },
  findDisks: () => [],
  findLocalDisks: (id) =>
    id === COPIED ? ['n1', 'n2'].map((node) => ({ node, owner: OWNER })) : [LOCAL.get(id) ?? []].flat(),
  podsUsing: (_namespace, { claimName }) =>
    claimName === 'mounted' ? [{ metadata: { name: 'copier' }, spec: { containers: [] } }] : [],
};

const data = (claimName: string) => ({ dataDisks: [{ name: 'data', claimName }] });
const inputOf = (vm: ComputeNode, others: ComputeNode[] = [], node: Partial<NodeInventory> = {}) => {
  const nodes = ['n1', 'n2'].map((name) => ({ ...nodeInventory(name), ...node }));
  return placementInput(vm, { others, clusters: [clusterInventory('a', { nodes, storage: STORAGE })] });
};

test('a VM is placed where its disks are', () => {
  expect(place(inputOf(computeNode('vm', { root: { disk: OWN }, ...data('free') })))).toMatchObject({
    allocation: { node: 'n2', diskId: OWN, machine: { dataDisks: [{ claimName: 'free', sizeMiB: 1000 }] } },
    diskOwner: OWNER,
  });
  expect(place(inputOf(computeNode('vm', data('pinned'))))).toMatchObject({ allocation: { node: 'n2' } });
});

test.each([
  [{ root: { disk: FOREIGN } }, 'DiskNotFound', 'spec.root.disk'],
  [{ root: { disk: UNOWNED } }, 'DiskNotFound', 'spec.root.disk'],
  [{ root: { claimName: OWN } }, 'DiskNotFound', 'spec.root.claimName'],
  [{ root: { claimName: 'leaving' } }, 'InvalidClaim', 'being deleted'],
  [data('mounted'), 'DiskInUse', 'pod copier'],
  [{ root: { claimName: 'free' }, ...data('free') }, 'DiskInUse', 'spec.dataDisks[0].claimName'],
])('%j is refused', (spec, reason, text) => {
  expect(place(inputOf(computeNode('vm', spec)))).toMatchObject({ reason, message: expect.stringContaining(text) });
});

test.each(['placement', 'nextPlacement', 'proposedPlacement'])("a claim in another VM's %s is in use", (field) => {
  const { status, ...other } = withPlacement(computeNode('other'));
  const machine = { vcpus: 1, memoryMiB: 128, dataDisks: [{ name: 'data', claimName: 'free' }] };
  const holder = { ...other, status: { ...status, [field]: { ...status?.placement, machine } } };
  expect(place(inputOf(computeNode('vm', data('free')), [holder]))).toMatchObject({ reason: 'DiskInUse' });
  const elsewhere = { ...holder, metadata: { ...holder.metadata, namespace: 'other' } };
  expect(place(inputOf(computeNode('vm', data('free')), [elsewhere]))).toHaveProperty('allocation');
});

test('a restored VM finds its disk on a node of another name, and never gets a new one', () => {
  const restore = (name: string) => {
    const vm = withPlacement(computeNode(name), { clusterUid: 'lost', node: 'gone' });
    return place({ ...inputOf({ ...vm, status: { ...vm.status, bootCount: 1 } }), restoreTo: 'uid-a' });
  };
  expect(restore('vm')).toMatchObject({ allocation: { clusterUid: 'uid-a', node: 'n2' } });
  expect(restore('diskless')).toMatchObject({ reason: 'DiskMissing' });
});

test("a change stays on the VM's node, and another VM holds the larger of its two sizes there", () => {
  const other = withPlacement(computeNode('other'), { memoryMiB: 4000 });
  other.status!.nextPlacement = { ...other.status!.placement!, memoryMiB: 8000 };
  const change = (spec: object) => {
    const vm = withPlacement(computeNode('vm', spec), { memoryMiB: 8000 });
    return placeChange(inputOf(onOwnNode(vm, vm.status!.placement!), [other]));
  };
  expect(change({ resources: { vcpus: 1, memoryMiB: 8000 }, placement: { nodeSelector: { a: 'b' } } })).toMatchObject({
    node: 'n1',
  });
  expect(change({ resources: { vcpus: 1, memoryMiB: 8200 } })).toMatchObject({ reason: 'NoCapacity' });
  expect(change(data('pinned'))).toMatchObject({ message: expect.stringContaining('spec.dataDisks') });
});

test('a backup under another name may use claims only in another namespace', () => {
  const restoredFrom = (owner: string) =>
    pointsAtAnotherVmsDisk(withPlacement(computeNode('vm'), { claimName: 'free', owner } as object));
  expect(['default/vm', 'default/db', 'production/db'].map(restoredFrom)).toEqual([false, true, false]);
});

test('of two copies of a directory, the user chooses one', () => {
  const placeCopy = (nodeName?: string) =>
    place(inputOf(computeNode('vm', { root: { disk: COPIED }, placement: { nodeName } })));
  expect(placeCopy()).toMatchObject({ reason: 'DiskAmbiguous', message: expect.stringContaining('n1 and n2') });
  expect(placeCopy('n2')).toMatchObject({ allocation: { node: 'n2' } });
});

test('a blocked change does not block a migration', () => {
  const machine = { vcpus: 1, memoryMiB: 128 };
  const vm = withPlacement(computeNode('vm', { ...data('missing'), placement: { nodeName: 'n2' } }), { machine });
  expect(place(inputOf(withoutChange(vm)))).toMatchObject({ allocation: { node: 'n2', machine } });
});
