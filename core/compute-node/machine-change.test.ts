import { expect, test } from 'vitest';
import { type Changes, LONG_AGO, NOW, OPTIONS, scenario } from '../../test/support/fixtures/vm-scenario.ts';
import { allocationAnnotation } from './machine-change.ts';
import { ALLOCATION_ANNOTATION, DEFINITION_ANNOTATION } from './names.ts';
import { podMemoryMiB } from './overhead.ts';
import { planVm } from './plan.ts';
import { metadataPatch } from './pod-updates.ts';

const machine = { vcpus: 2, memoryMiB: 256 };
const NEXT = {
  cluster: 'local',
  clusterUid: 'c',
  node: 'n',
  cpuMillis: 500,
  memoryMiB: podMemoryMiB(machine),
  machine,
};
const NO_ROOM = { reason: 'NoCapacity', message: 'no room' };
const STOPPED = { agent: { state: 'stopped' } };
const MOVED = { root: { storage: 'PersistentVolumeClaim', sizeGiB: 1 }, placement: { nodeName: 'other' } };
const NO_POD = { pod: undefined, agent: undefined };

/** A VM whose larger size is reserved. */
function resized(changes: Changes) {
  const result = scenario({
    ...changes,
    spec: { resources: machine, ...changes.spec },
    instance: { change: NEXT, ...changes.instance },
  });
  result.vm.status.nextPlacement = NEXT;
  return result;
}

function plan({ vm, instance }: ReturnType<typeof scenario>) {
  const { status, step } = planVm(vm, instance, OPTIONS);
  expect(planVm({ ...vm, status }, instance, OPTIONS)).toEqual({ status, step });
  const conditions = status.conditions
    ?.slice(3)
    .filter(({ type }) => !['LiveMigratable', 'Halted', 'NeedsAttention'].includes(type));
  return { status, step, reasons: conditions?.map(({ reason }) => reason) };
}

test.for<[string, Changes, string?]>([
  ['running', {}],
  ['stopped', STOPPED, 'deleteVmPod'],
  ['asked to stop', { spec: { powerState: 'Stopped' } }, 'updateVmPod'],
  ['asked to restart', { spec: { restart: { id: 'a' } } }, 'deleteVmPod'],
  ['asked to restart without a fallback', { spec: { restart: { id: 'a', fallback: 'None' } } }, 'updateVmPod'],
  ['stopped with recoveryPolicy Manual', { ...STOPPED, spec: { recoveryPolicy: 'Manual' } }],
  ['stopped without a node agent', { ...STOPPED, instance: { runtime: undefined, change: undefined } }],
  ['running in a pod that the kubelet calls Pending', { podStatus: { phase: 'Pending' } }],
  ['asked to restart, with another nodeName', { spec: { restart: { id: 'a' }, ...MOVED } }, 'updateVmPod'],
  ['failing', { agent: { state: 'failed' } }],
  ['without a pod', { instance: NO_POD }, 'createVmPod'],
])('a reserved change of a VM that is %s', ([, changes, step]) => {
  expect(plan(resized(changes))).toMatchObject({
    step,
    status: { nextPlacement: NEXT, placement: { cpuMillis: 250 } },
  });
});

test('a change is reserved before a restart is sent', () => {
  const changed = resized({ spec: { restart: { id: 'a' } } });
  changed.vm.status.nextPlacement = undefined;
  expect(plan(changed).step).toBe('reserveVmChange');
});

test('a reboot in the old pod keeps the old size', () => {
  const { pod, ...rest } = resized({});
  expect(JSON.parse(pod.metadata.annotations![DEFINITION_ANNOTATION]!)).toMatchObject({ vcpus: 1, memoryMiB: 128 });
  expect(plan({ pod, ...rest })).toMatchObject({ step: undefined, reasons: ['SpecChanged'] });
});

test('a change that no longer fits, or is reverted, gives up its reservation and keeps the pod', () => {
  const expected = { step: undefined, status: { nextPlacement: undefined } };
  expect(plan(resized({ ...STOPPED, instance: { change: NO_ROOM } }))).toMatchObject({
    ...expected,
    reasons: ['NoCapacity'],
  });
  expect(plan(resized({ ...STOPPED, spec: { resources: { vcpus: 1, memoryMiB: 128 } } }))).toMatchObject({
    ...expected,
    reasons: [],
  });
});

const newPod = {
  podMetadata: { annotations: { [ALLOCATION_ANNOTATION]: allocationAnnotation(NEXT) } },
  instance: { agent: undefined },
};
const unscheduled = (lastTransitionTime: string) => ({
  ...newPod,
  podSpec: { nodeName: undefined },
  podStatus: { conditions: [{ type: 'PodScheduled', status: 'False', lastTransitionTime, message: 'full' }] },
});

test('the change is complete once its pod is scheduled', () => {
  expect(plan(resized(newPod)).status).toMatchObject({
    nextPlacement: undefined,
    placement: { ...NEXT, instanceId: 'i' },
  });
  expect(plan(resized(unscheduled(NOW)))).toMatchObject({ step: undefined, status: { nextPlacement: NEXT } });
});

test('a change whose pod stays unschedulable is taken back until the next request', () => {
  const refused = resized(unscheduled(LONG_AGO));
  const { status, ...rest } = plan(refused);
  expect(rest).toEqual({ step: 'deleteVmPod', reasons: ['SpecChanged', 'PodRefused'] });
  const later = (sequence: number) =>
    planVm(
      { ...refused.vm, status: { ...status, power: { ...status.power, sequence } } },
      { ...refused.instance, ...NO_POD },
      OPTIONS,
    ).step;
  expect([later(1), later(2)]).toEqual(['createVmPod', 'reserveVmChange']);
});

test('a running pod that is newer than a restored status keeps its guest and its definition', () => {
  const { vm, pod, instance } = scenario({});
  Object.assign(pod.metadata.annotations!, newPod.podMetadata.annotations, { [DEFINITION_ANNOTATION]: '{}' });
  expect(metadataPatch(vm, instance)).toBeUndefined();
  expect(plan({ vm, pod, instance })).toMatchObject({ step: undefined, reasons: ['SpecChanged'] });
});

test('each further vCPU adds to the overhead', () => {
  expect([1, 64].map((vcpus) => podMemoryMiB({ vcpus, memoryMiB: 128 }))).toEqual([386, 890]);
});

test('a start applies the change to a VM that has failed', () => {
  const failed = resized({ agent: { state: 'failed' } });
  failed.vm.status.power.sequence += 1;
  expect(plan(failed).step).toBe('deleteVmPod');
});

test('a hard request shortens the deletion of the old pod, once', () => {
  const stepOf = (mode: string, deletionGracePeriodSeconds: number) =>
    plan(
      resized({
        spec: { restart: { id: 'a', mode } },
        podMetadata: { deletionTimestamp: NOW, deletionGracePeriodSeconds },
      }),
    ).step;
  expect([stepOf('Soft', 65), stepOf('Hard', 65), stepOf('Hard', 1)]).toEqual([undefined, 'deleteVmPod', undefined]);
});
