import { expect, test } from 'vitest';
import { computeNode } from '../../../test/support/fixtures/compute-nodes.ts';
import {
  clusterInventory,
  nodeInventory,
  placementInput,
  withPlacement,
} from '../../../test/support/fixtures/placement.ts';
import type { CpuSupport } from '../protocol.ts';
import { onOwnNode, placeChange } from './change.ts';
import { findCpuProblem } from './cpu.ts';
import { place } from './place.ts';

const WITHOUT_TSX = { present: 'md-clear ssbd', absent: 'rtm hle amd-ssbd', models: { Skylake: '3', Nehalem: '0' } };
const WITH_TSX = { present: 'hle md-clear rtm ssbd', absent: 'amd-ssbd', models: { Skylake: '0' } };

const cluster = (...nodes: (CpuSupport | undefined)[]) => ({
  clusters: [
    clusterInventory('a', {
      nodes: nodes.map((cpuSupport, index) => ({ ...nodeInventory(`n${index + 1}`, [[4, 8192]]), cpuSupport })),
    }),
  ],
});

test.each([
  ['Nehalem', undefined],
  ['Skylake', 'its CPU lacks hle, rtm'],
  ['Skylake,-hle', 'its CPU lacks rtm'],
  ['Skylake,-hle,-rtm,+md-clear,-ssbd', undefined],
  ['Nehalem,+amd-ssbd', 'its CPU lacks amd-ssbd'],
  ['Nehalem,-enforce,+clear', 'its qemu has no CPU feature named clear, enforce'],
  ['constructor', 'its qemu does not know the model constructor'],
])('on a node without TSX, the problem of %s is: %s', (cpuModel, problem) => {
  expect(findCpuProblem(cpuModel, WITHOUT_TSX)).toBe(problem);
});

test('a VM goes to a node that can run its model', () => {
  const input = placementInput(computeNode('vm', { cpuModel: 'Skylake' }), cluster(WITHOUT_TSX, WITH_TSX));
  expect(place(input)).toMatchObject({ allocation: { node: 'n2' } });
});

test('a node that reports no models gets any model, but no features', () => {
  const placeModel = (cpuModel: string) => place(placementInput(computeNode('vm', { cpuModel }), cluster(undefined)));
  expect(placeModel('Skylake')).toMatchObject({ allocation: { node: 'n1' } });
  expect(placeModel('Skylake,-hle')).toMatchObject({ message: expect.stringContaining('reported no CPU features') });
});

test('a change to a model that the node cannot run is blocked, and names the features', () => {
  const vm = withPlacement(computeNode('vm', { cpuModel: 'Skylake' }), { machine: { vcpus: 1, memoryMiB: 128 } });
  expect(placeChange(placementInput(onOwnNode(vm, vm.status!.placement!), cluster(WITHOUT_TSX)))).toEqual({
    reason: 'NoCapacity',
    message: expect.stringContaining('1 could not run spec.cpuModel. Node n1: its CPU lacks hle, rtm'),
  });
});
