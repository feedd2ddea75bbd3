import { expect, test } from 'vitest';
import { type Changes, OPTIONS, scenario } from '../../../test/support/fixtures/vm-scenario.ts';
import { toDefinition } from '../definition.ts';
import { DISK_CONTAINER } from '../names.ts';
import { planVm } from '../plan.ts';
import { IMAGE_TOO_LARGE_EXIT_CODE } from '../protocol.ts';
import { rootVolumeClaimMarks } from './protection.ts';
import { chooseDiskOutcome } from './release.ts';
import { rootRoomGiB } from './volume-claim-size.ts';

type Situation = Changes & { status?: object };

const CLAIM = { name: 'vm-db-i', isManaged: true, requestMiB: 10_240, storageClass: 'standard' };
const REFUSED = { state: 'failed', reason: 'DiskTooSmall', neededGiB: 30 };
const UNSCHEDULED = { placement: { state: 'Reserved' }, podSpec: { nodeName: undefined } };
const copyEndedWith = (exitCode: number) => ({
  initContainerStatuses: [{ name: DISK_CONTAINER, state: { waiting: {} }, lastState: { terminated: { exitCode } } }],
});

/** A VM with a default claim, before its first boot. */
function plan({ status, ...changes }: Situation = {}) {
  const { vm, instance } = scenario({
    ...changes,
    podMetadata: { creationTimestamp: new Date(OPTIONS.nowMs).toISOString() },
    podStatus: { conditions: [], ...changes.podStatus },
    agent: { state: 'provisioning', bootCount: 0, ...changes.agent },
    instance: { claims: [CLAIM], ...changes.instance },
  });
  Object.assign(vm.status, { bootCount: 0, rootStorage: 'PersistentVolumeClaim' }, status);
  const { step, status: next } = planVm(vm, instance, OPTIONS);
  return { step, instance, vm: Object.assign(vm, { status: next }) };
}

test('the agent gets a limit for the image only if the size of the claim is a guess', () => {
  const limitOf = (situation?: Situation) => {
    const { vm, instance } = plan(situation);
    return toDefinition(vm, vm.status.placement, instance).imageLimitGiB;
  };
  expect(limitOf()).toBe(9);
  expect(limitOf({ status: { imageSizeGiB: 30 } })).toBe(30);
  expect(limitOf({ spec: { root: { sizeGiB: 2 } } })).toBeUndefined();
  expect(limitOf({ status: { rootStorage: 'NodeLocal' } })).toBeUndefined();
  expect(limitOf({ placement: { claimName: 'kept' } })).toBeUndefined();
});

test.for<[string, Situation, number]>([
  ['the agent has measured the image', { agent: REFUSED }, 30],
  ['the containerDisk did not fit', { podStatus: copyEndedWith(IMAGE_TOO_LARGE_EXIT_CODE) }, 18],
])('the empty claim is replaced by a larger one if %s', ([, situation, roomGiB]) => {
  const { vm, instance, step } = plan(situation);
  expect(step).toBe('deleteVmPod');
  expect(vm.status).toMatchObject({ phase: 'Provisioning', placement: { state: 'Releasing' }, failedNodes: undefined });
  expect(chooseDiskOutcome(vm, instance)).toBe('Deleted');
  expect(rootRoomGiB(vm)).toBe(roomGiB);
  expect(planVm(vm, instance, OPTIONS).status.imageSizeGiB).toBe(roomGiB);
});

test.for<[string, Situation]>([
  ['the VM has booted', { agent: REFUSED, status: { bootCount: 1 } }],
  ['the claim existed before', { agent: REFUSED, placement: { claimName: 'kept' } }],
  ['the spec has a size', { agent: REFUSED, spec: { root: { sizeGiB: 2 } } }],
  ['the copy failed for another reason', { podStatus: copyEndedWith(1) }],
])('the claim stays if %s', ([, situation]) => {
  expect(plan(situation).vm.status.placement.state).toBe('Bound');
});

test.for<[object, string]>([
  [{}, 'Reserved'],
  [{ storage: 'PersistentVolumeClaim', storageClassName: 'standard' }, 'Reserved'],
  [{ storage: 'NodeLocal' }, 'Releasing'],
  [{ storageClassName: 'fast' }, 'Releasing'],
])('with the root %j, a placement whose claim has no volume is %s', ([root, state]) => {
  expect(plan({ ...UNSCHEDULED, spec: { root } }).vm.status.placement.state).toBe(state);
});

test('a claim that gets no volume is named with the ways out', () => {
  const podStatus = { conditions: [{ type: 'PodScheduled', status: 'False' }] };
  expect(plan({ ...UNSCHEDULED, podStatus }).vm.status.message).toMatch(/vm-db-i has no volume.*storage: NodeLocal/);
});

test('a claim that the manifest did not ask for has room for its CD', () => {
  const cdrom = { containerDisk: 'installer' };
  const roomOf = (root: object) => rootRoomGiB(scenario({ spec: { cdrom, root } }).vm);
  expect([roomOf({ sizeGiB: 2 }), roomOf({ sizeGiB: 2, storage: 'PersistentVolumeClaim' })]).toEqual([10, 2]);
});

const NOW = new Date(OPTIONS.nowMs).toISOString();
const planDeletion = (situation: Situation) =>
  plan({ ...situation, spec: { deletionPolicy: 'Retain' }, metadata: { deletionTimestamp: NOW } });

test.for<[string, Situation]>([
  ['a failed import', { agent: { state: 'failed', reason: 'ImportFailed' } }],
  ['a running import', {}],
])('a deleted VM keeps its claim after a report of %s, because the guest may have booted since', ([, situation]) => {
  const { vm, instance } = planDeletion(situation);
  expect(chooseDiskOutcome(vm, instance)).toBe('Retain');
});

test('a kept claim that may be empty has no record of an image', () => {
  const recordOf = (bootCount: number) =>
    JSON.stringify(rootVolumeClaimMarks(planDeletion({ status: { bootCount } }).vm));
  expect([0, 1].map((bootCount) => recordOf(bootCount).includes('image'))).toEqual([false, true]);
});
