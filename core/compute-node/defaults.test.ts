import { expect, test } from 'vitest';
import { computeNode } from '../../test/support/fixtures/compute-nodes.ts';
import { clusterInventory, placementInput } from '../../test/support/fixtures/placement.ts';
import { OPTIONS, scenario } from '../../test/support/fixtures/vm-scenario.ts';
import { rootDiskOf } from './disks/disk.ts';
import { hashMachines } from './machine-change.ts';
import { place } from './placement/place.ts';
import { planVm } from './plan.ts';

const CLAIM = 'PersistentVolumeClaim';

function placeIn(hasDefaultClass: boolean | undefined, spec: object = {}) {
  const cluster = clusterInventory('a');
  cluster.storage = { ...cluster.storage, hasDefaultClass: () => hasDefaultClass };
  return place(placementInput(computeNode('db', spec), { clusters: [cluster] }));
}

test.each([
  [true, {}, CLAIM],
  [false, {}, 'NodeLocal'],
  [true, { storage: 'NodeLocal' }, 'NodeLocal'],
  [undefined, { storage: 'NodeLocal' }, 'NodeLocal'],
  [false, { storageClassName: 'fast' }, CLAIM],
])('with a default StorageClass %s, the root %j is %s', (hasDefaultClass, root, rootStorage) => {
  expect(placeIn(hasDefaultClass, { root })).toMatchObject({ rootStorage });
});

test('a VM that leaves the storage open waits until the StorageClasses are listed', () => {
  expect(placeIn(undefined)).toMatchObject({
    reason: 'ClaimsUnknown',
    message: expect.stringContaining('spec.root.storage'),
  });
});

test.each([
  [{}, 'Nat'],
  [{ addressing: 'Static' }, 'Bridge'],
  [{ podAnnotations: { address: 'fixed' } }, 'Bridge'],
  [{ mode: 'Nat', addressing: 'Static' }, 'Nat'],
])('the network %j gets the mode %s', (network, networkMode) => {
  expect(placeIn(true, { network })).toMatchObject({ allocation: { machine: { networkMode } } });
});

test.each([
  ['0.9', {}, 'NodeLocal', 'Bridge'],
  ['0.9', {}, 'NodeLocal', 'Nat'],
  ['this release', { rootStorage: CLAIM }, CLAIM, 'Nat'],
])('a VM that %s placed is the same with and without its defaults in the spec', (_, record, storage, mode) => {
  const [written, dropped] = [{ root: { storage }, network: { mode } }, {}].map((spec) => {
    const { vm, instance } = scenario({
      spec,
      placement: { machine: { vcpus: 1, memoryMiB: 128, networkMode: mode } },
    });
    Object.assign(vm.status, record);
    return [planVm(vm, instance, OPTIONS), rootDiskOf(vm, vm.status.placement), hashMachines(vm)];
  });
  expect(dropped).toEqual(written);
});

test.each([
  [[{ name: 'vm-db-i' }], CLAIM],
  [[{ name: 'vm-db-i-data' }], undefined],
  [undefined, undefined],
])('a VM without a storage that 0.9 placed, and that has the claims %j, is recorded as %s', (claims, rootStorage) => {
  const { vm, instance } = scenario({ spec: { root: { sizeGiB: 20 } }, instance: { claims } });
  expect(planVm(vm, instance, OPTIONS).status.rootStorage).toBe(rootStorage);
});
