import { expect, test } from 'vitest';
import type { ComputeNode } from '../../crds/compute/compute-node.ts';
import { computeNode } from '../../test/support/fixtures/compute-nodes.ts';
import {
  clusterInventory,
  nodeInventory,
  placementInput,
  withPlacement,
} from '../../test/support/fixtures/placement.ts';
import { toMachineCards } from './cards.ts';
import { place, stillFits } from './placement/place.ts';
import {
  addressNotApplied,
  findAddressUser,
  hasOtherAddress,
  recordInitialAddresses,
  staticAddressOf,
} from './static-addresses.ts';

const CARD = { attachment: 'lan', address: '203.0.113.9/24' };
const FIRST = { mode: 'Attached', ...CARD };
const EXTRA = { extra: [CARD] };
const KEY = 'lan=203.0.113.9';
const clusters = [clusterInventory('a', { nodes: [{ ...nodeInventory('n1'), protocol: 3 }] })];

function vmOf(name: string, day: number, network: object, metadata: object = {}, spec: object = {}): ComputeNode {
  const vm = computeNode(name, { network, ...spec });
  return { ...vm, metadata: { ...vm.metadata, creationTimestamp: `2026-01-0${day}T00:00:00Z`, ...metadata } };
}
const withStatus = (vm: ComputeNode, status: object): ComputeNode => ({ ...vm, status: { ...vm.status, ...status } });
const placed = (vm: ComputeNode, cluster = 'a'): ComputeNode =>
  withPlacement(vm, { cluster, machine: { vcpus: 1, memoryMiB: 128, ...toMachineCards(vm) } });
const allocationOf = (vm: ComputeNode) => placed(vm).status!.placement!;

const WEB = vmOf('web', 2, FIRST);
const LATER = vmOf('db', 3, EXTRA);
const DELETED = { deletionTimestamp: '2026-01-04T00:00:00Z' };

test.each<[string, ComputeNode]>([
  ['has it on its first card', placed(vmOf('db', 1, FIRST))],
  ['is newer, but has it on an extra card', placed(LATER)],
  ['has it with another prefix length', placed(vmOf('db', 1, { ...FIRST, address: '203.0.113.9/25' }))],
  ['is older, and has never been started', vmOf('db', 1, EXTRA)],
  ['was created in the same second, and comes first by name', vmOf('db', 2, EXTRA)],
  ['is being deleted', placed(vmOf('db', 1, FIRST, DELETED))],
  ['still runs with a card that its spec has lost', withStatus(vmOf('db', 1, {}), placed(LATER).status!)],
  ['gets it at its next restart', withStatus(placed(vmOf('db', 3, {})), { nextPlacement: allocationOf(LATER) })],
  ['has proposed it', withStatus(LATER, { proposedPlacement: allocationOf(LATER) })],
])('a VM does not get the address of one that %s', (_, other) => {
  const input = placementInput(WEB, { clusters, others: [other] });
  expect(place(input)).toMatchObject({
    reason: 'AddressInUse',
    message: 'Cluster a: spec.network.address: ComputeNode db has 203.0.113.9 on the network lan',
  });
  expect(stillFits(input, allocationOf(WEB))).toBe(false);
});

test.each<[string, ComputeNode]>([
  ['is newer, and waits', LATER],
  ['is on another network', placed(vmOf('db', 1, { ...FIRST, attachment: 'wan' }))],
  ['is in another namespace', placed(vmOf('db', 1, FIRST, { namespace: 'other' }))],
  ['is in another cluster', placed(vmOf('db', 1, FIRST), 'b')],
  ['waits for another zone', vmOf('db', 1, FIRST, {}, { availabilityZone: 'west' })],
  ['is deleted, and has no pod any more', vmOf('db', 1, FIRST, DELETED)],
])('a VM gets the address of one that %s', (_, other) => {
  expect(place(placementInput(WEB, { clusters, others: [other] }))).toHaveProperty('allocation');
});

test('no claim of another VM keeps a VM from being placed again with its own address', () => {
  const others = [vmOf('old', 1, FIRST), withStatus(LATER, { proposedPlacement: allocationOf(LATER) })];
  expect(place(placementInput(placed(WEB), { clusters, others }))).toHaveProperty('allocation');
});

test('of two VMs whose statuses have one address, the one with a pod keeps it, and otherwise the older one', () => {
  const [older, restored] = [placed(WEB), placed(LATER)];
  expect(findAddressUser(older, [restored])).toBeUndefined();
  expect(findAddressUser(restored, [older])?.message).toContain('ComputeNode web has');
  expect(findAddressUser(older, [withStatus(restored, { podName: 'vm-db' })])?.message).toContain('ComputeNode db has');
});

test('only an address that the guest got at its first boot, or reports, counts as its own', () => {
  expect(recordInitialAddresses(placed(WEB))).toEqual([KEY]);
  const added = { attachment: 'storage', address: '198.51.100.9/24' };
  const vm = withStatus(placed(vmOf('web', 2, { ...FIRST, extra: [added] })), {
    bootCount: 1,
    initialAddresses: [KEY],
  });
  expect(recordInitialAddresses(vm)).toEqual([KEY]);
  expect(staticAddressOf(vm)).toBe('203.0.113.9');
  expect(addressNotApplied(vm)?.message).toContain('without 198.51.100.9 on storage.');
  expect(addressNotApplied(withStatus(vm, { guestAddresses: ['198.51.100.9'] }))).toBeUndefined();
});

test('the guest on an existing disk has the addresses of that disk', () => {
  const addresses = ['lan=203.0.113.8'];
  const initialAddresses = recordInitialAddresses(withStatus(placed(WEB), { diskOrigin: { addresses } }));
  expect(initialAddresses).toEqual(addresses);
  expect(staticAddressOf(withStatus(placed(WEB), { initialAddresses }))).toBeUndefined();
  expect(hasOtherAddress(WEB, addresses)).toBe(true);
  expect(hasOtherAddress(vmOf('web', 2, { mode: 'Attached', attachment: 'lan' }), addresses)).toBe(true);
  expect(hasOtherAddress(WEB, [KEY, 'storage=198.51.100.9'])).toBe(false);
  expect(hasOtherAddress(vmOf('web', 2, {}))).toBe(false);
});
