import { expect, test } from 'vitest';
import { migrationRecord } from '../../../test/support/fixtures/migration-record.ts';
import { OPTIONS, scenario } from '../../../test/support/fixtures/vm-scenario.ts';
import { toDefinition } from '../definition.ts';
import { listChangedFields, upcomingPlacement } from '../machine-change.ts';
import type { PlacedVm } from '../observation.ts';
import { withoutChange } from '../placement/change.ts';
import { planVm } from '../plan.ts';
import { deliverablePower } from './disk-only.ts';
import { requestFor } from './requests.ts';

const NO_ROOM = { reason: 'NoCapacity', message: 'no memory' };
const WHOLE = scenario({}).vm.status.placement;

/** It was stopped by request 1, and has been started by request 2. */
function started(instance: object = {}) {
  const result = scenario({ placement: { isDiskOnly: true, memoryMiB: 321 }, agent: { state: 'stopped' }, instance });
  result.vm.status.power.sequence = 2;
  return result;
}

test('the small pod never learns of a start, and the next pod does', () => {
  const { vm, instance } = started();
  expect(requestFor(vm, instance)).toMatchObject({ state: 'Stopped', sequence: 1 });
  expect(toDefinition(vm, vm.status.placement, instance).memoryMiB).toBe(64);
  vm.status.nextPlacement = WHOLE;
  vm.status.placement = upcomingPlacement(vm);
  expect(requestFor(vm, instance)).toMatchObject({ state: 'Running', sequence: 2 });
  expect(toDefinition(vm, vm.status.placement, instance).memoryMiB).toBe(128);
});

test('a recovery or a move places the whole VM', () => {
  expect(withoutChange(started().vm).spec.resources).toEqual({ vcpus: 1, memoryMiB: 128 });
});

test('a start takes the room on its own node', () => {
  const { vm, instance } = started({ change: WHOLE });
  expect(planVm(vm, instance, OPTIONS)).toMatchObject({ step: 'reserveVmChange', status: { migration: undefined } });
  vm.status.nextPlacement = WHOLE;
  expect(planVm(vm, instance, OPTIONS).step).toBe('deleteVmPod');
});

test('without room there, a start looks for another node and says so, until the VM is stopped', () => {
  const { vm, instance } = started({ change: NO_ROOM });
  const { step, status } = planVm(vm, instance, OPTIONS);
  expect(step).toBe('placeVmTarget');
  expect(status).toMatchObject({ reason: 'WaitingForRoom', migration: { cause: 'Start', phase: 'Pending' } });
  const stopped = { ...vm, spec: { ...vm.spec, powerState: 'Stopped' }, status } as PlacedVm;
  expect(planVm(stopped, instance, OPTIONS).status.migration).toMatchObject({ phase: 'Failed', reason: 'NotNeeded' });
});

test('a start that waits gives way to a drain', () => {
  const { vm, instance } = started({ change: NO_ROOM, isCordoned: true });
  vm.status.migration = migrationRecord({ cause: 'Start', phase: 'Pending' });
  const { status } = planVm(vm, instance, OPTIONS);
  expect(planVm({ ...vm, status }, instance, OPTIONS).status.migration).toMatchObject({ cause: 'Cordon' });
});

test('a guest that had stopped by itself is not taken for a start', () => {
  const { vm, instance } = started({ change: NO_ROOM });
  vm.status.power.sequence = 1;
  expect(planVm(vm, instance, OPTIONS).status).toMatchObject({ phase: 'Stopped', migration: undefined });
});

test('a stopped VM takes no room, and gives back what a cancelled start has reserved', () => {
  const { vm, instance } = started({ change: WHOLE });
  vm.spec.powerState = 'Stopped';
  vm.status.nextPlacement = WHOLE;
  const { status, step } = planVm(vm, instance, OPTIONS);
  expect(status).toMatchObject({ placement: { isDiskOnly: true }, nextPlacement: undefined });
  expect(step).not.toBe('reserveVmChange');
  expect(status.conditions?.map(({ type }) => type)).not.toContain('ChangeBlocked');
});

test('a Release and a preview see no pending change in a VM that has only its disk', () => {
  const { vm } = started();
  expect(listChangedFields(vm, vm.status.placement)).toEqual([]);
});

test('a stopped VM whose pod is refused during a drain gets a small one', () => {
  const { vm, instance } = scenario({
    spec: { powerState: 'Stopped' },
    instance: { isCordoned: true, pod: undefined, agent: undefined },
  });
  vm.status.migration = migrationRecord({ cause: 'Cordon', phase: 'Pending' });
  expect(planVm(vm, instance, OPTIONS).status.placement?.isDiskOnly).toBeUndefined();
  vm.status.stepError = { step: 'createVmPod', reason: 'RequestRejected', message: 'exceeded quota' };
  expect(planVm(vm, instance, OPTIONS)).toMatchObject({
    step: 'createVmPod',
    status: { placement: { isDiskOnly: true, memoryMiB: 321 } },
  });
});

test('after a move, the small pod on the old node goes before the VM grows', () => {
  const { vm, instance } = started({ change: WHOLE });
  const peer = { ...vm.status.placement, node: 'old', instanceId: 'old' };
  vm.status.migration = migrationRecord({
    ...{ cause: 'Start', mode: 'Stopped', phase: 'Accepted', sourceNode: 'old', targetNode: 'n', peer },
    ...{ targetInstanceId: vm.status.placement.instanceId, power: deliverablePower(vm) },
  } as never);
  const stepWith = (pod: unknown) => planVm(vm, { ...instance, peer: { ...instance, pod } } as never, OPTIONS).step;
  expect(stepWith(instance.pod)).toBe('releaseVmPeer');
  expect(stepWith(undefined)).toBe('releaseVmPeer');
  vm.status.migration = { ...vm.status.migration, peer: undefined };
  expect(planVm(vm, instance, OPTIONS).step).toBe('reserveVmChange');
});
