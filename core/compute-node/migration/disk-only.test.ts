import { expect, test } from 'vitest';
import { migrationRecord } from '../../../test/support/fixtures/migration-record.ts';
import { OPTIONS, scenario } from '../../../test/support/fixtures/vm-scenario.ts';
import { toDefinition } from '../definition.ts';
import { upcomingPlacement } from '../machine-change.ts';
import type { PlacedVm } from '../observation.ts';
import { withoutChange } from '../placement/change.ts';
import { planVm } from '../plan.ts';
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
