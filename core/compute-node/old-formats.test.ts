import { expect, test } from 'vitest';
import { OPTIONS, scenario } from '../../test/support/fixtures/vm-scenario.ts';
import { findCondition } from '../util/conditions.ts';
import { DEFINITION_ANNOTATION } from './names.ts';
import { withMachine } from './old-formats.ts';
import { planVm } from './plan.ts';

/** A running VM with one vCPU, as 0.2.0 has stored it: no `machine`, and no allocation on its pod. */
function ofRelease02(memoryMiB: number, spec: object = {}) {
  const placement = { machine: undefined, memoryMiB: memoryMiB + Math.ceil(memoryMiB / 100) + 256 };
  const old = scenario({ spec, placement });
  old.pod.metadata.annotations![DEFINITION_ANNOTATION] = JSON.stringify({
    name: 'db',
    uuid: 'u',
    vcpus: 1,
    memoryMiB,
    image: { containerDisk: 'example/guest:1' },
    requireDisk: true,
    network: { mode: 'Bridge', addressing: 'DHCP', mac: 'm' },
    onGuestShutdown: 'Stop',
    onCrash: 'Restart',
  });
  return old;
}

test('a VM of 0.2 keeps its pod, which gets the current definition', () => {
  const { vm, instance } = ofRelease02(128);
  const { status, step } = planVm(vm, instance, OPTIONS);
  expect([status.phase, findCondition(status.conditions, 'RestartRequired'), step]).toEqual([
    'Running',
    undefined,
    'updateVmPod',
  ]);
});

test('a placement of 0.2 gets the machine of its pod, even if the spec has changed', () => {
  const { vm, instance } = ofRelease02(128, { resources: { vcpus: 2, memoryMiB: 256 }, network: { mode: 'Nat' } });
  expect(planVm(vm, instance, OPTIONS).status.placement?.machine).toEqual({
    vcpus: 1,
    memoryMiB: 128,
    networkMode: 'Bridge',
  });
});

test.each([64, 99, 100, 101, 199, 200, 201, 4096, 4_194_304])(
  'a guest of 0.2 with %i MiB keeps that size without a pod',
  (memoryMiB) => {
    expect(withMachine(ofRelease02(memoryMiB).vm, undefined).machine?.memoryMiB).toBe(memoryMiB);
  },
);
