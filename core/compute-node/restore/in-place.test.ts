import { expect, test } from 'vitest';
import { migrationRecord } from '../../../test/support/fixtures/migration-record.ts';
import { repositoryBackup } from '../../../test/support/fixtures/repository-backup.ts';
import {
  type Changes as Basics,
  scenario as basicScenario,
  NOW,
  OPTIONS,
} from '../../../test/support/fixtures/vm-scenario.ts';
import { PROTOCOL } from '../agent-protocol.ts';
import { parseRestoreCommandInput } from '../commands.ts';
import { diskName, listDisksOf } from '../disks/disk.ts';
import { findObstacle } from '../migration/eligibility.ts';
import { needsPodDespiteCordon } from '../migration/record.ts';
import { bypassesScheduler } from '../migration/steps.ts';
import type { PlacedVm } from '../observation.ts';
import { planVm } from '../plan.ts';
import { applyRestoreCommand, explainSecondRestore, toRestoredStatus, toUndoneStatus } from './in-place.ts';
import { lineageOf, listAncestors } from './lineage.ts';
import { volumeClaimInUse } from './overrides.ts';
import { listPendingDisks, listPlacedDisks } from './record.ts';
import { applyRecoverCommand, nextEarlierDisksStep } from './recover.ts';
import { explainPartialRestore } from './summary.ts';

const BACKUP = repositoryBackup(1, ['data'], { uuid: 'u' });
const RESTORE = { name: 'restore', backup: 'db-1', atMs: OPTIONS.nowMs + 1 } as const;
const UNDO = { name: 'undoRestore', atMs: OPTIONS.nowMs + 2 } as const;
const PENDING = {
  sequence: 1,
  cause: 'Restore',
  node: 'n',
  backup: 'db-1',
  phase: 'Pending',
  lastCommandAt: NOW,
} as const;
const dataDisks = ['data', 'logs'].map((name) => ({ name, claimName: name, volumeMode: 'Filesystem' }));
const WITH_DATA = { spec: { dataDisks }, placement: { machine: { vcpus: 1, memoryMiB: 128, dataDisks } } };

type Changes = Basics & { status?: object };

function scenario({ status, ...changes }: Changes = {}) {
  const { vm, instance } = basicScenario(changes);
  return { instance, vm: { ...vm, status: { ...vm.status, ...status } } };
}

function apply(changes: Changes, command: typeof RESTORE | typeof UNDO = RESTORE, backup = BACKUP) {
  const { vm, instance } = scenario(changes);
  const runtime = instance.runtime;
  const source = { backup, repository: { status: {} } as never };
  return applyRestoreCommand(vm, command, {
    instance: { ...instance, runtime },
    source,
    findUndoProblem: () => undefined,
  });
}

const restored = (vm: PlacedVm, instanceId: string, backup = BACKUP): PlacedVm => ({
  ...vm,
  status: toRestoredStatus(
    { ...vm, status: { ...vm.status, recovery: { ...vm.status.recovery, ...PENDING } } },
    backup,
    {
      instanceId,
      placedAt: NOW,
    },
  ),
});
const completed = (vm: PlacedVm): PlacedVm => ({
  ...vm,
  status: { ...vm.status, restore: { ...vm.status.restore!, completedAt: NOW } },
});
const undone = (vm: PlacedVm): PlacedVm => ({ ...vm, status: toUndoneStatus(vm, NOW) });
const volumesOf = (vm: PlacedVm) => listPlacedDisks(vm).map(({ volume }) => volume);

test('an excluded disk keeps its claim even if an older backup has it, and the status names each disk that is kept', () => {
  const spec = { dataDisks: dataDisks.map((disk) => ({ ...disk, excludeFromBackups: true })) };
  const vm = restored(scenario({ ...WITH_DATA, spec }).vm, 'j');
  expect(volumesOf(vm)).toEqual(['j', 'data', 'logs']);
  expect(listPendingDisks(vm, vm.status.restore!)).toEqual([{ volume: 'j' }]);
  expect(explainPartialRestore(completed(vm))).toEqual({
    reason: 'DiskKept',
    message: expect.stringMatching(/may be newer.*\[data] in data.*are not in ComputeNodeBackup db-1.*\[logs] in logs/),
  });
});

test.for<['restore' | 'undoRestore', unknown, string]>([
  ['restore', undefined, 'backup must be'],
  ['restore', [], 'must be an object'],
  ['restore', { backup: 'b', node: 'n' }, 'Unknown field "node"'],
  ['undoRestore', { backup: 'b' }, 'Unknown field "backup"'],
])('%s refuses the input %j', ([name, input, message]) => {
  expect(parseRestoreCommandInput(name, input)).toContain(message);
});

test.for<[string, Changes]>([
  ['holdfast vm recover', { instance: { node: 'NotReady' } }],
  ['is cordoned', { instance: { isCordoned: true } }],
  ['being moved', { status: { migration: migrationRecord({ phase: 'Copying' }) } }],
  ['being recovered', { status: { recovery: { ...PENDING, cause: undefined } } }],
])('a restore is refused with "%s"', ([message, changes]) => {
  expect(apply(changes)).toContain(message);
});

test('the command shuts the guest down, and an undo before the exchange cancels it', () => {
  const change = apply({});
  expect(change).toMatchObject({ recovery: { phase: 'Pending', cause: 'Restore' } });
  const { vm, instance } = scenario({ status: change as object });
  expect(planVm(vm, instance, OPTIONS).step).toBe('deleteVmPod');
  expect(apply({ status: change as object }, UNDO)).toMatchObject({ recovery: { phase: 'Cancelled' } });
});

test('a second attempt replaces the same disks as the first, and never takes its volumes for them', () => {
  const { vm } = scenario(WITH_DATA);
  const first = restored(vm, 'first');
  expect(listDisksOf(first).map(diskName)).toEqual(expect.arrayContaining(volumesOf(vm)));
  const second = restored(first, 'second', repositoryBackup(2, ['logs'], { uuid: 'u' }));
  expect(volumesOf(second)).toEqual(['second', 'data', expect.stringContaining('second-logs')]);
  expect(second.status.recovery).toMatchObject({ previous: { instanceId: 'first' }, isPreviousUnused: true });
  expect(volumesOf(undone(second))).toEqual(volumesOf(vm));
});

test('an undo brings back the claims and the history that the earlier restore gave', () => {
  const first = completed(restored(scenario(WITH_DATA).vm, 'first'));
  const back = undone(completed(restored(first, 'second')));
  expect(volumesOf(back)).toEqual(volumesOf(first));
  expect(volumeClaimInUse(back, 'data')).toBe(volumeClaimInUse(first, 'data'));
  expect(lineageOf(back)).toEqual(lineageOf(first));
  expect(back.status.recovery?.earlier).toMatchObject({ placement: { instanceId: 'second' } });
});

test('a cordon that comes while the VM has no pod does not keep the next one from its disks', () => {
  const { vm, instance } = scenario({ instance: { isCordoned: true, isBeingRemoved: true } });
  const restoring = restored(vm, 'first');
  expect([vm, restoring].map(needsPodDespiteCordon)).toEqual([false, true]);
  expect([restoring, undone(restoring)].map((each) => bypassesScheduler(each, instance))).toEqual([false, true]);
});

test('a restore that cannot go on names the way back, which is open on a dead node and on one that is being removed', () => {
  const { vm, instance } = scenario({ instance: { node: 'NotReady' } });
  const { status } = restored(vm, 'first');
  expect(planVm({ ...vm, status }, instance, OPTIONS).status.message).toContain('vm undo-restore db');
  expect(findObstacle({ ...vm, status }, scenario().instance)?.message).toContain('vm undo-restore db');
  for (const node of [{ node: 'NotReady' }, { isCordoned: true, isBeingRemoved: true }])
    expect(apply({ status, instance: node }, UNDO)).toMatchObject({ recovery: { cause: 'Undo', phase: 'Pending' } });
  expect(apply({ status, instance: { isCordoned: true } }, UNDO)).toContain('Have it uncordoned');
});

test('a guest that had halted boots from the other disks', () => {
  const { vm } = scenario({ status: { conditions: [{ type: 'Halted', status: 'True' }] } });
  const first = restored(vm, 'first');
  expect(first.status.power).toMatchObject({ state: 'Running', sequence: 2 });
  expect(undone(completed(first)).status.power).toMatchObject({ state: 'Running', sequence: 3 });
});

test('the earlier disks are given up once the restore is complete', () => {
  const { vm, instance } = scenario();
  const done = completed(restored(vm, 'first'));
  const recovery = { ...done.status.recovery!, previous: undefined } as const;
  expect(nextEarlierDisksStep({ ...done, status: { ...done.status, recovery } }, instance)).toBe('replaceVmObjects');
});

test('a second restore names the disks that an undo no longer leads to', () => {
  const first = restored(scenario(WITH_DATA).vm, 'first');
  expect(explainSecondRestore(first)).toBeUndefined();
  expect(explainSecondRestore(completed(first))).toContain('root disk i on node n, PersistentVolumeClaim data.');
});

test('a restore in place does not spare a recovery its fence', () => {
  const { vm, instance } = scenario();
  const command = { name: 'recover', node: 'n', backup: 'db-1', atMs: OPTIONS.nowMs + 1 } as const;
  expect(applyRecoverCommand(restored(vm, 'first'), command, instance, BACKUP)).toContain('may still be running');
});

const MISSING = { state: 'failed', reason: 'DiskMissing' };
const CACHE = { name: 'cache', sizeGiB: 1 };
const withCache = (claims: object[], status: object, entries: object[] = [{ ...CACHE, excludeFromBackups: true }]) => ({
  spec: { dataDisks: entries },
  placement: { claimName: 'root', machine: { dataDisks: [{ name: 'cache', volumeMode: 'Filesystem' }] } },
  instance: { claims },
  runtime: { protocol: PROTOCOL },
  status,
});

test.for<[string, boolean, Changes]>([
  ['is there', false, withCache([{ name: 'root' }], { dataDiskFiles: [CACHE] })],
  ['went with its claim', true, withCache([], { dataDiskFiles: [CACHE] })],
  ['was wiped', true, { ...withCache([{ name: 'root' }], {}), agent: MISSING }],
  ['has not had its first boot', false, withCache([{ name: 'root' }], {})],
  ['was lost, and removed from the spec', false, withCache([], { dataDiskFiles: [CACHE] }, [])],
])('a restore with an excluded file that %s is refused: %s', ([, isRefused, changes]) => {
  expect(apply(changes)).toEqual(
    isRefused
      ? expect.stringMatching(/has lost spec.dataDisks\[cache].*remove the entry$/)
      : expect.objectContaining({ reason: 'Recovering' }),
  );
});

test('a restore is refused for a lost claim only if the backup lacks its disk', () => {
  expect(apply({ ...WITH_DATA, instance: { claims: [] } })).toContain('has lost spec.dataDisks[logs], which');
});

test('an undo is refused if the file that it would carry back is lost', () => {
  const changes = withCache([], { dataDiskFiles: [CACHE] });
  const { status } = completed(
    restored(scenario({ ...changes, placement: { machine: changes.placement.machine } }).vm, 'j'),
  );
  expect(apply({ ...changes, status }, UNDO)).toMatchObject({ recovery: { cause: 'Undo' } });
  const wiped = { ...status, dataDiskFiles: undefined };
  expect(apply({ ...changes, status: wiped, agent: MISSING }, UNDO)).toContain('has lost spec.dataDisks[cache]');
});

test('disks from a backup in a claim are related to the earlier backups, but do not descend from them', () => {
  const before = completed(restored(scenario(WITH_DATA).vm, 'first'));
  const after = restored(before, 'second', { ...BACKUP, spec: { ...BACKUP.spec, repository: undefined } });
  expect(lineageOf(after).map(({ id }) => id)).toEqual(['second', ...lineageOf(before).map(({ id }) => id)]);
  const earlier = [repositoryBackup(2, [], { uuid: 'u', lineage: lineageOf(before) })];
  expect([before, after].map((vm) => listAncestors(vm, earlier))).toEqual([earlier, []]);
});

test('a root disk has the static addresses of its backup, and an undo brings back the earlier ones', () => {
  const root = { current: { addresses: ['lan=203.0.113.9'] }, firstId: '' };
  const backup = repositoryBackup(1, [], { uuid: 'u', addresses: ['lan=203.0.113.8'] });
  const vm = restored(scenario({ status: { root } }).vm, 'first', backup);
  expect(vm.status.root?.current.addresses).toEqual(['lan=203.0.113.8']);
  expect(undone(vm).status.root).toEqual(root);
});
