import { expect, test } from 'vitest';
import { computeNodeSpecSchema } from '../../crds/compute/compute-node.ts';
import { computeNode } from '../../test/support/fixtures/compute-nodes.ts';
import { clusterInventory, nodeInventory, placementInput } from '../../test/support/fixtures/placement.ts';
import { scenario } from '../../test/support/fixtures/vm-scenario.ts';
import { toUploadPod, type UploadInput } from './backup/upload-task.ts';
import { toDefinition } from './definition.ts';
import { explainDataDiskSize } from './disks/data-disk-size.ts';
import { explainSize } from './disks/growth.ts';
import { emulatedDevicesOf } from './emulated-devices.ts';
import { hashMachines, listChangedFields } from './machine-change.ts';
import { withoutChange } from './placement/change.ts';
import { place } from './placement/place.ts';

const EMULATED = { diskBus: 'SATA', network: { model: 'E1000' } };
const VIRTIO = { diskBus: 'Virtio', network: { model: 'Virtio' } };
const MACHINE = { vcpus: 1, memoryMiB: 128, networkMode: 'Bridge', diskBus: 'SATA', networkModel: 'E1000' };

test('a VM on virtio has no change and keeps its hash, also if its spec names the default', () => {
  for (const spec of [{}, VIRTIO, { guestOS: 'Linux' }]) {
    const { vm } = scenario({ spec });
    expect(listChangedFields(vm, vm.status.placement)).toEqual([]);
    // As 0.6.0 computes it. A Release restarts the members whose hash changes.
    expect(hashMachines(vm)).toEqual({ template: '94nb5jh', stable: '94nb5jh' });
  }
});

test.each([
  ['to SATA and e1000', { spec: EMULATED }, [undefined, undefined]],
  ['to virtio', { spec: VIRTIO, placement: { machine: MACHINE } }, ['SATA', 'E1000']],
])('until a change %s has its pod, a reboot, a live move and a backup have the old devices', (_, changes, old) => {
  const { vm, instance } = scenario(changes);
  const { placement } = vm.status;
  expect(listChangedFields(vm, placement)).toEqual(['spec.network.model', 'spec.diskBus']);
  const input = {
    vm,
    claims: [],
    backup: { metadata: { name: 'monday' }, spec: {}, status: {} },
    repository: { metadata: {}, spec: {} },
  };
  const recorded = JSON.parse(toUploadPod(input as unknown as UploadInput).task.record.vm.manifest).spec;
  for (const { diskBus, network } of [toDefinition(vm, placement, instance), withoutChange(vm).spec, recorded])
    expect([diskBus, network.model]).toEqual(old);
  expect(listChangedFields(withoutChange(vm), placement)).toEqual([]);
});

test('a placement records the devices', () => {
  const clusters = [clusterInventory('a', { nodes: [nodeInventory('n1', [[4, 8192]])] })];
  expect(place(placementInput(computeNode('vm', EMULATED), { clusters }))).toMatchObject({
    allocation: { machine: { ...MACHINE, networkMode: 'Nat' } },
  });
});

test('a SATA disk that waits for a boot to grow says so', () => {
  const { vm, instance } = scenario({
    spec: { ...EMULATED, root: { sizeGiB: 2 } },
    placement: { machine: MACHINE },
    runtime: { disks: [] },
    agent: { dataDiskAwaitingBoot: 'logs' },
  });
  vm.status.rootSizeGiB = 1;
  const waiting = { reason: 'WaitingForGuest', message: expect.stringContaining('next start or restart') };
  expect([explainSize(vm, instance), explainDataDiskSize(vm, instance)]).toEqual([waiting, waiting]);
});

const WINDOWS = { guestOS: 'Windows', timeZone: 'Europe/Berlin' };

test.each([
  [{}, 'SATA', 'E1000'],
  [{ diskBus: 'Virtio' }, undefined, 'E1000'],
  [VIRTIO, undefined, undefined],
])('a Windows guest with %j has the bus %s and the card %s', (spec, diskBus, networkModel) => {
  const devices = emulatedDevicesOf(computeNode('vm', { ...WINDOWS, ...spec }).spec);
  expect(devices).toEqual({ guestOS: 'Windows', diskBus, networkModel });
});

test.each([
  ['to Windows', { ...WINDOWS, ...EMULATED }, MACHINE, ['spec.guestOS']],
  ['from Windows', EMULATED, { ...MACHINE, guestOS: 'Windows' }, ['spec.guestOS']],
  ['of Windows to SATA', WINDOWS, { ...MACHINE, guestOS: 'Windows', diskBus: undefined }, ['spec.diskBus']],
])('a change %s needs a new pod, and the spec without it is valid', (_, spec, machine, fields) => {
  const { vm, instance } = scenario({ spec, placement: { machine } });
  const { placement } = vm.status;
  expect(listChangedFields(vm, placement)).toEqual(fields);
  expect(toDefinition(vm, placement, instance).guestOS).toBe(placement.machine?.guestOS);
  const recorded = computeNodeSpecSchema.parse(withoutChange(vm).spec);
  expect(listChangedFields({ ...vm, spec: recorded }, placement)).toEqual([]);
});
