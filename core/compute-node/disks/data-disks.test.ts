/** A data disk's life, as the plan of its VM shows it. */
import { expect, test } from 'vitest';
import { type MigrationChanges, migratingVm } from '../../../test/support/fixtures/migrating-vm.ts';
import { type Changes, LONG_AGO, NOW, OPTIONS, scenario } from '../../../test/support/fixtures/vm-scenario.ts';
import { findCondition } from '../../util/conditions.ts';
import { toDefinition } from '../definition.ts';
import { allocationAnnotation } from '../machine-change.ts';
import { asPeer } from '../migration/peer.ts';
import { requestFor } from '../migration/requests.ts';
import { ALLOCATION_ANNOTATION } from '../names.ts';
import type { PlacedVm } from '../observation.ts';
import { planVm } from '../plan.ts';
import type { VolumeClaim } from './disk.ts';
import { attachedSizeMiB } from './volume-claim-size.ts';

const DISK = { name: 'data', claimName: 'db-data', volumeMode: 'Filesystem', sizeMiB: 1000 } as const;
const CLAIM: VolumeClaim = {
  name: 'db-data',
  volumeMode: 'Filesystem',
  isTerminating: false,
  isManaged: false,
  requestMiB: 1080,
  capacityMiB: 1080,
  usedBy: 'i',
};
const machineWith = (...dataDisks: object[]) => ({ vcpus: 1, memoryMiB: 128, networkMode: 'Nat', dataDisks });

const withDisk = (claim: Partial<VolumeClaim>, changes: Changes = {}, disk: object = {}): Changes => ({
  ...changes,
  spec: { network: { mode: 'Nat' }, dataDisks: [{ name: 'data', claimName: 'db-data' }] },
  placement: { machine: machineWith({ ...DISK, ...disk }) },
  instance: { claims: [{ ...CLAIM, ...claim }], ...changes.instance },
});

function plan(...args: Parameters<typeof withDisk>) {
  const { vm, pod, instance } = scenario(withDisk(...args));
  pod.metadata.annotations![ALLOCATION_ANNOTATION] = allocationAnnotation(vm.status.placement);
  const { status } = planVm(vm, instance, OPTIONS);
  const condition = (type: string) => findCondition(status.conditions, type);
  return { status, condition, disk: toDefinition(vm, vm.status.placement, instance).dataDisks?.[0] };
}

test('a VM that 0.6 has placed learns that its claim is shared, and keeps its pod', () => {
  const { condition } = plan({ isShared: true });
  expect([condition('LiveMigratable')?.status, condition('RestartRequired')]).toEqual(['True', undefined]);
});

test.for<[string, Parameters<typeof plan>, RegExp]>([
  ['a ReadWriteOnce claim', [{}], /^DataDisks .* db-data .* not ReadWriteMany/],
  ['a claim that was replaced by such a one', [{}, {}, { isShared: true }], /not ReadWriteMany/],
  ['claims that are not listed yet', [{}, { instance: { claims: undefined } }, { isShared: true }], /^LiveMigratable/],
])('LiveMigratable with %s', ([, input, expected]) => {
  const { reason, message } = plan(...input).condition('LiveMigratable')!;
  expect(`${reason} ${message}`).toMatch(expected);
});

test.for<[string, Partial<VolumeClaim>, object, number | undefined, string?]>([
  ['an unchanged claim', {}, {}, undefined],
  ['a volume that is larger than the request', { capacityMiB: 1e6 }, {}, undefined],
  ['an expansion that is under way', { requestMiB: 2160 }, {}, undefined, 'WaitingForClaim'],
  ['an expanded claim', { requestMiB: 2160, capacityMiB: 4000 }, {}, 2000],
  ['a block volume', { capacityMiB: 4000 }, { volumeMode: 'Block' }, 4000],
])('the growth of a disk on %s', ([, claim, attached, growToMiB, reason]) => {
  const { disk, condition } = plan(claim, {}, attached);
  expect([disk?.growToMiB, condition('DiskResizePending')?.reason]).toEqual([growToMiB, reason]);
});

test('a new pod does not forget an expansion, and a failed growth is reported', () => {
  const expanded = { ...CLAIM, requestMiB: 2160, capacityMiB: 2160 };
  expect([attachedSizeMiB(expanded, [DISK]), attachedSizeMiB(expanded)]).toEqual([1000, 2000]);
  const { condition } = plan(expanded, { agent: { dataDiskGrowthError: 'too large' } });
  expect(condition('DiskResizePending')).toMatchObject({ reason: 'GrowthFailed', message: 'too large' });
});

const waiting = (type: string, lastTransitionTime: string, message?: string): Changes => ({
  podStatus: { phase: 'Pending', conditions: [{ type, status: 'False', lastTransitionTime, message }] },
  instance: { agent: undefined },
});

test('a claim that has no volume, or that the node does not mount, is named', () => {
  expect(plan({ capacityMiB: undefined }, waiting('PodScheduled', NOW, 'unbound')).status).toMatchObject({
    reason: 'Unschedulable',
    message: expect.stringMatching(/db-data has no volume.*unbound$/),
  });
  expect(plan({}, waiting('PodReadyToStartContainers', NOW)).status.reason).toBeUndefined();
  const { status, condition } = plan({}, waiting('PodReadyToStartContainers', LONG_AGO));
  expect(status.message).toMatch(/^Node n .* db-data\. See the events of pod vm-db/);
  expect(condition('NeedsAttention')?.reason).toBe('WaitingForVolumes');
});

test('a pod without claims whose volumes do not mount needs attention too', () => {
  const { vm, instance } = scenario(waiting('PodReadyToStartContainers', LONG_AGO));
  expect(planVm(vm, instance, OPTIONS).status.reason).toBe('WaitingForVolumes');
});

function move(changes: MigrationChanges, ...otherDisks: object[]) {
  const { vm, instance } = migratingVm({ ...changes, ...withDisk({ isShared: true }) });
  const { peer } = vm.status.migration!;
  Object.assign(peer!, { machine: machineWith({ ...DISK, isShared: true }, ...otherDisks) });
  const planned = { ...vm, status: planVm(vm, instance, OPTIONS).status } as PlacedVm;
  return { migration: planned.status.migration, target: asPeer(planned)!, request: requestFor(planned, instance) };
}

test('the target of a live move is a full pod, and any other mounts only the shared claims', () => {
  expect(move({ migration: { mode: 'Live' } }).target.spec.network.podAnnotations).toBeUndefined();
  const { spec, status } = move({ migration: { mode: 'Restart' } }, { name: 'own', claimName: 'own' }).target;
  expect(spec.network.podAnnotations).toBeDefined();
  expect(status.placement.machine?.dataDisks).toMatchObject([{ name: 'data' }]);
});

test('a target that cannot mount a claim says so', () => {
  const { pod } = scenario(waiting('PodReadyToStartContainers', LONG_AGO));
  const migration = { phase: 'Preparing' as const, transitions: [{ phase: 'Preparing' as const, at: LONG_AGO }] };
  expect(move({ migration, peer: { pod, agent: undefined } }).migration).toMatchObject({
    reason: 'TargetNotReady',
    message: expect.stringMatching(/Node n2 .* mount PersistentVolumeClaim db-data/),
  });
});

const refusing = (reason?: string, targetKey?: string) => ({
  agent: { transfer: { id: 't', state: 'refused', reason, targetKey } },
});
const FENCED = { pod: undefined, agent: undefined, node: 'NotReady', isFenced: true };

test.for<[string, object, object, true | undefined]>([
  ['refuses', refusing('TargetRestarted'), {}, undefined],
  ['has lost its record', refusing('TargetDiskLost'), { reason: 'PodLost' }, true],
  ['refuses with its first key', refusing('TargetRestarted', 'first'), { targetKey: 'first' }, undefined],
  ['refuses with another key', refusing(undefined, 'second'), { reason: 'Aborted', targetKey: 'first' }, true],
  [
    'has another key after a doubt',
    refusing('TargetFull', 'second'),
    { reason: 'MigrationInDoubt', targetKey: 'first' },
    true,
  ],
  ['is fenced', FENCED, { isForced: true }, true],
])('if the target %s, the take-back says whether the memory is stale', ([, peer, fields, isMemoryStale]) => {
  const { request } = move({ source: 'yielded', peer, migration: { mode: 'Live', phase: 'Aborting', ...fields } });
  expect(request.transfer).toEqual({ id: 't', role: 'Source', mode: 'Live', order: 'TakeBack', isMemoryStale });
});
