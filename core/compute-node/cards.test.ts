import { expect, test } from 'vitest';
import type { ComputeNode } from '../../crds/compute/compute-node.ts';
import { computeNode } from '../../test/support/fixtures/compute-nodes.ts';
import { clusterInventory, nodeInventory, placementInput } from '../../test/support/fixtures/placement.ts';
import { scenario } from '../../test/support/fixtures/vm-scenario.ts';
import { attachmentAnnotations } from './attachment.ts';
import { toDefinedCards, toMachineCards } from './cards.ts';
import { toDefinition } from './definition.ts';
import { listChangedFields } from './machine-change.ts';
import { withoutChange } from './placement/change.ts';
import { place } from './placement/place.ts';
import { initContainers } from './pod/containers.ts';

const [BACKUP, LAN, STORAGE] = [
  { attachment: 'backup' },
  { attachment: 'lan', address: '203.0.113.9/24' },
  { attachment: 'storage', mac: 'fa:16:3e:00:00:02' },
];

/** A VM that has the cards `has`, and whose spec has `wants`. */
function vmWith(has: object[], wants: object[] = has, mode = 'Bridge') {
  const cards = toMachineCards(computeNode('db', { network: { extra: has } }));
  const machine = { vcpus: 1, memoryMiB: 128, networkMode: mode, ...cards };
  return scenario({ spec: { network: { mode, extra: wants } }, placement: { machine } }).vm;
}
const nextCards = (vm: ComputeNode) =>
  toDefinedCards({ ...vm, status: { mac: '02:00:00:00:00:01' } }, toMachineCards(vm)).extra ?? [];

test('a card keeps its slot and its MAC address when another is removed or added', () => {
  const [, lan, storage] = nextCards(vmWith([BACKUP, LAN, STORAGE]));
  expect([lan, storage]).toMatchObject([
    { slot: 2, mac: expect.stringMatching(/^06(:[0-9a-f]{2}){5}$/) },
    { slot: 3, mac: STORAGE.mac },
  ]);
  expect(nextCards(vmWith([BACKUP, LAN, STORAGE], [STORAGE, LAN]))).toEqual([lan, storage]);
  const replaced = nextCards(vmWith([BACKUP, LAN, STORAGE], [{ attachment: 'wan' }, STORAGE, LAN]));
  expect(replaced).toEqual([expect.objectContaining({ attachment: 'wan', slot: 1 }), lan, storage]);
});

test('a card that returns with another address is a new card to the guest', () => {
  const [before] = nextCards(vmWith([LAN]));
  const [after] = nextCards(vmWith([LAN], [{ ...LAN, address: '203.0.113.10/24' }]));
  expect(after?.mac).not.toBe(before?.mac);
});

test('a change of the cards needs a new pod, and until then the VM runs and moves with the old ones', () => {
  const changesOf = (vm: ComputeNode) => listChangedFields(vm, vm.status!.placement!);
  expect(changesOf(vmWith([LAN, STORAGE], [STORAGE, LAN]))).toEqual([]);
  expect(changesOf(vmWith([]))).toEqual([]);
  const vm = vmWith([BACKUP, LAN], [LAN, STORAGE]);
  expect(changesOf(vm)).toEqual(['spec.network.extra']);
  expect(toDefinition(vm, vm.status.placement, {}).network.extra).toMatchObject([BACKUP, LAN]);
  expect(toMachineCards(withoutChange(vm)).extraCards).toEqual(vm.status.placement.machine?.extraCards);
});

test('a VM without card settings has the definition of 0.9', () => {
  const vm = vmWith([]);
  const { network } = JSON.parse(JSON.stringify(toDefinition(vm, vm.status.placement, {})));
  expect(network).toEqual({ mode: 'Bridge', addressing: 'DHCP', mac: vm.status.mac });
});

test('a pod in User mode gets the interface of an extra card, and the container that connects it', () => {
  const vm = vmWith([LAN], [LAN], 'User');
  const { placement } = vm.status;
  const definition = toDefinition(vm, placement, {});
  expect(Object.values(attachmentAnnotations(vm, definition)).map((text) => JSON.parse(text))).toEqual([
    [{ name: 'lan', namespace: vm.metadata.namespace, interface: 'attached1' }],
  ]);
  const input = { definition, runtime: {}, resources: { placement, limitRanges: [] }, isNodeLocal: false };
  expect(initContainers(input as never)[0]).toMatchObject({
    securityContext: { capabilities: { add: ['NET_ADMIN'] } },
  });
});

test('a node whose agent would ignore the cards gets no such VM', () => {
  const clusters = [clusterInventory('a', { nodes: [{ ...nodeInventory('n1'), protocol: 2 }] })];
  expect(place(placementInput(computeNode('db', { network: { extra: [LAN] } }), { clusters }))).toMatchObject({
    message: expect.stringContaining('too old for address, allowedMACs and extra'),
  });
});

test('a VM that is created again has a card that was appended in the same slot', () => {
  const appended = nextCards(vmWith([STORAGE], [STORAGE, BACKUP]));
  expect(appended).toMatchObject([STORAGE, BACKUP]);
  expect(nextCards(computeNode('db', { network: { extra: [STORAGE, BACKUP] } }))).toEqual(appended);
});
