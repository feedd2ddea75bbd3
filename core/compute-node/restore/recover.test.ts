import { expect, test } from 'vitest';
import { migratingVm } from '../../../test/support/fixtures/migrating-vm.ts';
import { migrationRecord } from '../../../test/support/fixtures/migration-record.ts';
import { repositoryBackup } from '../../../test/support/fixtures/repository-backup.ts';
import { type Changes, NOW, OPTIONS, scenario } from '../../../test/support/fixtures/vm-scenario.ts';
import { parseRecoverCommandInput } from '../commands.ts';
import { rootDiskOf } from '../disks/disk.ts';
import { hashMachines, listChangedFields } from '../machine-change.ts';
import type { Instance, PlacedVm } from '../observation.ts';
import { planVm } from '../plan.ts';
import { findLostDisks, listLostDisks } from './lost-disks.ts';
import { toRecoveredStatus } from './new-placement.ts';
import { volumeClaimInUse, wantedNodeOf } from './overrides.ts';
import { applyRecoverCommand, explainReplacedVolumeClaims } from './recover.ts';

const DEAD = { node: 'NotReady', isFenced: true, pod: undefined, agent: undefined } as const;
const BACKUP = repositoryBackup(1, ['data'], { uuid: 'u' });
const COMMAND = { name: 'recover', node: 'n', backup: 'db-1', atMs: OPTIONS.nowMs } as const;
const PENDING = { sequence: 1, node: 'n', backup: 'db-1', phase: 'Pending', lastCommandAt: NOW } as const;
const dataDisks = [{ name: 'data', claimName: 'c', volumeMode: 'Filesystem' }];
const WITH_DATA = { spec: { dataDisks }, placement: { machine: { vcpus: 1, memoryMiB: 128, dataDisks } } };
const pinned = (key: string, ...values: string[]) => ({
  nodeTerms: [{ matchExpressions: [{ key, operator: 'In', values }] }],
});
const ON_NODE = pinned('kubernetes.io/hostname', 'host-of-n');

const onDeadNode = (changes: Changes = {}, claim: object = ON_NODE) =>
  scenario({
    ...changes,
    instance: { ...DEAD, claims: [{ name: 'c', capacityMiB: 1, ...claim }], ...changes.instance },
  });

function recovered({ vm, instance }: { vm: PlacedVm; instance: Instance }): PlacedVm {
  const lost = findLostDisks(vm, instance, { name: 'db-1', backup: BACKUP });
  if ('reason' in lost) throw new Error(lost.message);
  const plan = { spec: vm.spec, recovery: { ...vm.status.recovery, ...PENDING }, lost, backup: BACKUP };
  const identity = { instanceId: `${vm.status.placement.instanceId}2`, placedAt: NOW };
  return { ...vm, status: toRecoveredStatus(vm, plan, { ...vm.status.placement, node: 'n2' }, identity) };
}

test.for<[unknown, string]>([
  [undefined, 'must be an object'],
  [{ backup: 'b' }, 'node must be'],
  [{ node: 'n', backup: 1 }, 'backup must be'],
  [{ node: 'n', restart: true }, 'Unknown field "restart"'],
  [{ node: 'n', force: 'no' }, 'force must be'],
])('the input %j is refused', ([input, message]) => {
  expect(parseRecoverCommandInput(input)).toContain(message);
});

test.for<[string, Changes, typeof BACKUP | undefined]>([
  ['kubectl taint node n', { instance: { isFenced: false } }, BACKUP],
  ['is on node other', { placement: { node: 'other' } }, BACKUP],
  ['db-1 does not exist', {}, undefined],
  ['is of another VM', {}, repositoryBackup(1)],
  ['is of another VM', {}, repositoryBackup(1, [], { uuid: 'u', name: 'copy' })],
  ['lacks spec.dataDisks[data]', WITH_DATA, repositoryBackup(1, [], { uuid: 'u' })],
  [
    'lost spec.dataDisks[data], which it excludes',
    { ...WITH_DATA, spec: { dataDisks: [{ ...dataDisks[0], excludeFromBackups: true }] } },
    BACKUP,
  ],
  ['cannot be checked', { ...WITH_DATA, instance: { claims: undefined } }, BACKUP],
])('the command is refused with "%s"', ([message, changes, backup]) => {
  const { vm, instance } = onDeadNode(changes);
  expect(applyRecoverCommand(vm, COMMAND, instance, backup)).toContain(message);
});

test.for<[string, boolean, object]>([
  ['of one host', true, ON_NODE],
  ["that a driver's own key ties to the node", true, pinned('example.com/machine', 'n')],
  ['whose claim was created again', true, { capacityMiB: undefined }],
  ['of a zone', false, pinned('topology.kubernetes.io/zone', 'a')],
  ['with a replica on another node', false, pinned('linbit.com/hostname', 'n', 'n2')],
])('a volume %s is replaced: %s', ([, isLost, claim]) => {
  expect(volumeClaimInUse(recovered(onDeadNode(WITH_DATA, claim)), 'c')).toBe(isLost ? 'vm-db-i2-data' : 'c');
});

test('the VM is placed only once its pod is gone, and not after its node has returned', () => {
  const { vm, pod, instance } = onDeadNode();
  vm.status.recovery = PENDING;
  expect(planVm(vm, { ...instance, pod }, OPTIONS).step).toBe('deleteVmPod');
  pod.metadata.deletionTimestamp = NOW;
  expect(planVm(vm, { ...instance, pod }, OPTIONS).step).toBeUndefined();
  expect(planVm(vm, instance, OPTIONS).step).toBe('recoverVm');
  expect(planVm(vm, { ...instance, node: 'Ready', isFenced: false }, OPTIONS)).toMatchObject({
    step: 'createVmPod',
    status: { recovery: { phase: 'Cancelled' } },
  });
});

test('a target that has accepted the disk wins over the backup', () => {
  const { vm, instance } = migratingVm({ target: 'accepted', instance: DEAD });
  vm.status.recovery = PENDING;
  expect(planVm(vm, instance, OPTIONS).step).toBe('adoptVmTarget');
});

test.for([
  ['Failed', ON_NODE],
  ['Refused', {}],
] as const)(
  'a migration that awaits its source is %s, so that only a surviving disk is taken back',
  ([phase, claim]) => {
    const dead = onDeadNode({ placement: { claimName: 'c' } }, claim);
    dead.vm.status.migration = migrationRecord({ phase: 'Refused' });
    expect(recovered(dead).status.migration?.phase).toBe(phase);
  },
);

test('a repeated command leaves a restore alone unless that fails', () => {
  const vm = recovered(onDeadNode());
  const repeat = () => applyRecoverCommand(vm, { ...COMMAND, atMs: COMMAND.atMs + 1 }, scenario({}).instance, BACKUP);
  expect(repeat()).toMatchObject({ recovery: { sequence: 1, phase: 'Placed' } });
  vm.status.restore!.failure = { attempts: 1, at: NOW, reason: 'NoSpace', message: '' };
  expect(repeat()).toMatchObject({ recovery: { sequence: 2, phase: 'Pending' } });
});

test.for<[object, object, object]>([
  [{ disk: 'old' }, { diskId: 'old' }, { diskId: 'i2' }],
  [{ claimName: 'c' }, { claimName: 'c' }, { claimName: 'vm-db-i2' }],
])('the lost root %j gets a new volume', ([root, placement, expected]) => {
  const vm = recovered(onDeadNode({ spec: { root }, placement }));
  expect(rootDiskOf(vm, vm.status.placement)).toMatchObject(expected);
});

test('a replaced claim is no change of the spec, whether that names the old or the new one', () => {
  const dead = onDeadNode(WITH_DATA);
  const vm = recovered({ ...dead, vm: recovered(dead) });
  expect(vm.status.recovery?.replacedClaims).toEqual([{ name: 'c', replacement: 'vm-db-i22-data' }]);
  expect(hashMachines(vm)).toEqual(hashMachines(dead.vm));
  for (const claimName of ['c', 'vm-db-i22-data']) {
    vm.spec.dataDisks = [{ name: 'data', claimName }];
    expect(listChangedFields(vm, vm.status.placement)).toEqual([]);
  }
});

test('nodeName is ignored until it is changed', () => {
  const vm = recovered(onDeadNode({ spec: { placement: { nodeName: 'n' } } }));
  expect(wantedNodeOf(vm)).toBeUndefined();
  const { status } = planVm({ ...vm, spec: { ...vm.spec, placement: {} } }, { kind: 'stale' }, OPTIONS);
  expect(wantedNodeOf({ ...vm, status })).toBe('n');
});

test.for([
  ['running', 'Running'],
  ['stopped', 'Stopped'],
])('a guest that was %s by itself is recovered as %s', ([state, expected]) => {
  const { vm, instance } = scenario({ agent: { state } });
  for (const observed of [instance, { ...instance, ...DEAD }])
    Object.assign(vm.status, planVm(vm, observed, OPTIONS).status);
  expect(recovered({ vm, instance }).status.power).toMatchObject({ state: expected, sequence: 2 });
});

test('a deleted Node needs force, which does not replace the taint of one that exists', () => {
  const { vm, instance } = onDeadNode({ instance: { node: 'Missing' } });
  const forced = { ...COMMAND, force: true };
  expect(applyRecoverCommand(vm, COMMAND, instance, BACKUP)).toMatch(/machine is off.*--force/);
  expect(applyRecoverCommand(vm, forced, instance, BACKUP)).toMatchObject({ recovery: { phase: 'Pending' } });
  expect(applyRecoverCommand(vm, forced, { ...instance, node: 'NotReady', isFenced: false }, BACKUP)).toContain(
    'taint',
  );
});

test('a replaced root claim asks for no edit of the existing VM', () => {
  const vm = recovered(onDeadNode({ spec: { root: { claimName: 'c' } }, placement: { claimName: 'c' } }));
  expect(explainReplacedVolumeClaims(vm)?.message).toMatch(/instead of c.*needs no edit.*next create/);
});

test('the message of a VM on a dead node has a command that works from any namespace', () => {
  const { vm, instance } = onDeadNode({ metadata: { namespace: 'shop' } });
  expect(planVm(vm, instance, OPTIONS).status.message).toContain('holdfast vm recover db -n shop --node n');
});

const withFile = (entry: object, placement?: object): Changes => ({
  spec: { dataDisks: [{ name: 'data', sizeGiB: 1, ...entry }] },
  placement: { ...placement, machine: { dataDisks: [{ name: 'data', volumeMode: 'Filesystem' }] } },
});

test('a kept file does not make its unfinished root claim whole', () => {
  const { vm, instance } = onDeadNode(withFile({}, { claimName: 'c' }), {});
  const file = { dataDisk: 'data', volume: 'c', isBesideRoot: true };
  vm.status.restore = { files: BACKUP.status!.snapshot!.files, disks: [{ ...file, isKept: true }] } as never;
  expect(listLostDisks(vm, instance)).toEqual([{ volume: 'c' }, file]);
});

test('no new claim is advised for a lost file', () => {
  const { vm, instance } = onDeadNode(withFile({ excludeFromBackups: true }));
  expect(applyRecoverCommand(vm, COMMAND, instance, BACKUP)).toMatch(/excludes from backups.*remove the entry$/);
});
