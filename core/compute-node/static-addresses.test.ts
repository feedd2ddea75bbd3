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
  findAddressConflict,
  findAddressUser,
  hasOtherAddress,
  recordInitialAddresses,
  staticAddressOf,
} from './static-addresses.ts';

const CARD = { attachment: 'lan', address: '203.0.113.9/24' };
const FIRST = { mode: 'Attached', ...CARD };
const EXTRA = { extra: [CARD] };
const DHCP = { mode: 'Attached', attachment: 'lan' };
const MOVED = { ...CARD, address: '203.0.113.8/24' };
const PINNED = { extra: [{ ...MOVED, mac: 'fa:16:3e:00:00:02' }] };
const KEY = 'lan=203.0.113.9';
const clusters = [clusterInventory('a', { nodes: [{ ...nodeInventory('n1'), protocol: 3 }] })];

function vmOf(name: string, day: number, network: object, metadata: object = {}, spec: object = {}): ComputeNode {
  const vm = computeNode(name, { network, ...spec });
  return { ...vm, metadata: { ...vm.metadata, creationTimestamp: `2026-01-0${day}T00:00:00Z`, ...metadata } };
}
const withStatus = (vm: ComputeNode, status: object): ComputeNode => ({ ...vm, status: { ...vm.status, ...status } });
const placed = (vm: ComputeNode, cluster = 'a'): ComputeNode =>
  withPlacement(vm, { cluster, machine: { vcpus: 1, memoryMiB: 128, ...toMachineCards(vm) } });
const booted = (vm: ComputeNode, addresses?: string[]): ComputeNode =>
  withStatus(placed(vm), { bootCount: 1, root: { current: { addresses } } });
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
  ['is in another cluster', placed(LATER, 'b')],
  ['has it on its disk, and DHCP in its spec', booted(vmOf('db', 3, DHCP), [KEY])],
  ['may have it on its disk', booted(vmOf('db', 3, DHCP), ['lan~203.0.113.9'])],
  ['has it on its disk for a card with a MAC address', booted(vmOf('db', 3, PINNED), [KEY])],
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
  ['had it on a card that has another MAC address now', booted(vmOf('db', 1, { extra: [MOVED] }), [KEY])],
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
  const vm = booted(vmOf('web', 2, { ...FIRST, extra: [added] }), [KEY]);
  expect(recordInitialAddresses(vm)).toEqual([KEY]);
  expect(staticAddressOf(vm)).toBe('203.0.113.9');
  expect(addressNotApplied(vm)?.message).toContain('not known to have 198.51.100.9 on storage.');
  expect(addressNotApplied(withStatus(vm, { guestAddresses: ['198.51.100.9', '203.0.113.9'] }))).toBeUndefined();
  expect(staticAddressOf(withStatus(vm, { guestAddresses: ['203.0.113.8'] }))).toBeUndefined();
  expect(staticAddressOf(withStatus(vm, { guestAddresses: [] }))).toBe('203.0.113.9');
});

test('the guest on an existing disk has the addresses of that disk', () => {
  const addresses = ['lan=203.0.113.8'];
  const initialAddresses = recordInitialAddresses(withStatus(placed(WEB), { diskOrigin: { addresses } }));
  expect(initialAddresses).toEqual(addresses);
  expect(staticAddressOf(booted(WEB, initialAddresses))).toBeUndefined();
  expect(hasOtherAddress(WEB, addresses)).toBe(true);
  expect(hasOtherAddress(vmOf('web', 2, { mode: 'Attached', attachment: 'lan' }), addresses)).toBe(true);
  expect(hasOtherAddress(WEB, [KEY, 'storage=198.51.100.9'])).toBe(false);
  expect(hasOtherAddress(vmOf('web', 2, {}))).toBe(false);
  expect(hasOtherAddress(vmOf('web', 2, PINNED), [KEY])).toBe(true);
  expect(hasOtherAddress(vmOf('web', 2, PINNED), addresses)).toBe(false);
  expect(hasOtherAddress(vmOf('web', 2, { extra: [MOVED] }), [KEY])).toBe(false);
});

test('only VMs that name different zones, and are in different clusters, can have one address', () => {
  const inZone = (name: string, availabilityZone?: string) => vmOf(name, 1, FIRST, {}, { availabilityZone });
  const reasonOf = (zone: string | undefined, other: ComputeNode) =>
    findAddressConflict(inZone('web', zone), allocationOf(WEB).clusterUid, [other])?.reason;
  expect(reasonOf('east', placed(inZone('db', 'west'), 'b'))).toBeUndefined();
  expect(reasonOf('east', inZone('db', 'west'))).toBeUndefined();
  expect(reasonOf('east', placed(inZone('db', 'west')))).toBe('AddressInUse');
  expect(reasonOf('east', placed(inZone('db'), 'b'))).toBe('AddressInUse');
  expect(reasonOf(undefined, placed(inZone('db', 'west'), 'b'))).toBe('AddressInUse');
});

test('a VM does not start from a disk whose address another VM has', () => {
  const vm = vmOf('db', 3, DHCP);
  const message = 'The root disk: ComputeNode web has 203.0.113.9 on the network lan';
  expect(findAddressConflict(vm, '', [placed(WEB)], [KEY])?.message).toBe(message);
  expect(findAddressUser(booted(vm, [KEY]), [placed(WEB)])?.message).toBe(message);
});

test('with a given UUID, only a backup tells that the guest has its address', () => {
  const vm = withStatus(placed(WEB), { uuid: 'given' });
  const uncertain = recordInitialAddresses(vm);
  expect(uncertain).toEqual(['lan~203.0.113.9']);
  expect(staticAddressOf(booted(WEB, uncertain))).toBeUndefined();
  expect(hasOtherAddress(WEB, uncertain)).toBe(false);
  const restoredFrom = (uuid: string) => withStatus(vm, { restore: { source: { uuid, addresses: [KEY] } } });
  expect(recordInitialAddresses(restoredFrom('given'))).toEqual([KEY]);
  expect(recordInitialAddresses(restoredFrom('other'))).toEqual(uncertain);
});
