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

/** `lacking` are the models that need TSX, which the node lacks. */
const running = (models: string, lacking = ''): CpuSupport => ({
  ...WITHOUT_TSX,
  models: Object.fromEntries([
    ...`486 max host qemu64-v1 Westmere-v1 Westmere-v2 ${models}`.split(' ').map((model) => [model, '0']),
    ...lacking.split(' ').map((model) => [model, '3']),
  ]),
});
const HASWELL = running('Haswell-v2 Haswell-v4', 'Haswell Haswell-v3 Skylake-Server Skylake-Server-v5');
const SKYLAKE = running('Haswell-v2 Haswell-v4 Skylake-Server-v5 Skylake-Server-v10', 'Skylake-Server');

test.each([
  ['is misspelt', 'Skylake-server', [SKYLAKE], 'know the model Skylake-server. Try spec.cpuModel: Skylake-Server-v10'],
  ['needs a feature', 'Skylake-Server,-hle', [SKYLAKE], 'lacks rtm. Try spec.cpuModel: Skylake-Server-v10'],
  ['fits neither of two CPUs', 'Skylake-Server', [SKYLAKE, HASWELL], 'hle, rtm. Try spec.cpuModel: Haswell-v4'],
  ['is not for AMD', 'Haswell', [running('Haswell-v4 EPYC-v3 EPYC-Rome-v2', 'Haswell')], ': EPYC-Rome-v2'],
  ['has features that no node reports', 'Haswell,-hle', [undefined], 'Read its log'],
])('for a model that %s, the message names the best one of all nodes', (_, cpuModel, nodes, ending) => {
  expect(place(placementInput(computeNode('vm', { cpuModel }), cluster(...nodes)))).toMatchObject({
    message: expect.stringMatching(`${ending}$`),
  });
});

test('a node that the VM may not use does not lower the suggested model', () => {
  const vm = computeNode('vm', { cpuModel: 'Skylake-Server', placement: { nodeName: 'n2' } });
  expect(place(placementInput(vm, cluster(HASWELL, SKYLAKE)))).toMatchObject({
    message: expect.stringContaining('Try spec.cpuModel: Skylake-Server-v10'),
  });
});
