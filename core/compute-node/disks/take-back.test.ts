import { expect, test } from 'vitest';
import type { ComputeDisk } from '../../../crds/compute/compute-disk.ts';
import { computeNode } from '../../../test/support/fixtures/compute-nodes.ts';
import { scenario } from '../../../test/support/fixtures/vm-scenario.ts';
import { backupToRestore } from '../backup/restored-vm.ts';
import { networkModeOf } from '../defaults.ts';
import { toDefinition } from '../definition.ts';
import { NEW_DISK_ONCE, REPLACED_ANNOTATION, ROOT_DISK_ANNOTATION } from '../names.ts';
import { identifyImage } from '../rebuild/source.ts';
import { lineageOf } from '../restore/lineage.ts';
import { recordSshKeys } from '../ssh-keys.ts';
import { renderMover } from './moves.ts';
import { chooseDiskOutcome } from './release.ts';
import { bindChoice, chooseKeptDisk, type EarlierDisk, looksForKeptDisk, withKeptDisk } from './take-back.ts';

const UUID = '1906ddae-537c-489d-b68a-126968f4787b';
const OWNER = { namespace: 'default', name: 'db', uuid: UUID, image: identifyImage(computeNode('db').spec.image) };

function vmWith(choice?: string, spec: object = {}) {
  const vm = computeNode('db', spec);
  return {
    ...vm,
    metadata: { ...vm.metadata, annotations: choice === undefined ? undefined : { [ROOT_DISK_ANNOTATION]: choice } },
  };
}

const listed = (spec: object = {}, metadata: object = {}) =>
  ({ metadata, spec: { state: 'Retained', cluster: 'local', node: 'n', ...spec } }) as ComputeDisk;

const kept = (name: string, changes: Partial<EarlierDisk> = {}, owner: object = {}): EarlierDisk => ({
  name,
  disk: { name, diskId: name, node: 'n', owner: { ...OWNER, ...owner } },
  listed: listed(),
  ...changes,
});

const MOVER = renderMover({ disk: kept('a').disk!, cluster: 'local', listedIn: 'default' }, []);
const LOST = kept('a', { disk: undefined, listed: listed({ state: 'Lost', reason: 'NodeDeleted' }) });
const REPLACED = kept('old', { listed: listed({}, { annotations: { [REPLACED_ANNOTATION]: 'true' } }) });
const asks = (text: string) => ({ reason: 'DiskChoiceNeeded', message: expect.stringContaining(text) });
const waits = (text: string) => ({ reason: 'WaitingForDisk', message: expect.stringContaining(text) });

test.each<[string, EarlierDisk[], object | undefined, string?]>([
  ['no disk', [], undefined],
  ['one disk', [kept('a')], kept('a').disk],
  ['a disk and the one that it replaced', [REPLACED, kept('a')], kept('a').disk],
  ['only a replaced disk', [REPLACED], asks('replaced by a rebuild')],
  ['a replaced disk that is chosen', [REPLACED, kept('a')], REPLACED.disk, 'old'],
  [
    'two disks',
    [kept('b'), kept('a')],
    asks(`${ROOT_DISK_ANNOTATION}=DISK. DISK is "new" for a new disk from spec.image, or one of: a, b`),
  ],
  ['a disk from another image', [kept('a', {}, { image: 'x' })], asks('another image')],
  ['a disk of 0.9.0', [kept('a', {}, { image: undefined })], asks('no record of its image')],
  [
    'a lost disk',
    [LOST],
    asks(`is Lost: NodeDeleted. For a new disk from spec.image, run: kubectl annotate computenode db`),
  ],
  ['a disk on a silent node', [kept('a', { disk: undefined })], waits('not reported by node n')],
  ['a disk that is not listed yet', [kept('a', { listed: undefined })], waits('no ComputeDisk yet')],
  ['a disk that a mover has', [kept('a', { holder: MOVER })], waits('is moving')],
  ['a disk that another VM has taken', [kept('a', { holder: computeNode('web') })], waits('ComputeNode web')],
  ['a disk that is being erased', [kept('a', { listed: listed({}, { deletionTimestamp: 'x' }) })], waits('deleted')],
  [
    'a chosen disk beside a lost one',
    [LOST, kept('b', {}, { image: undefined })],
    expect.objectContaining({ name: 'b' }),
    'b',
  ],
  ['a chosen disk that is lost', [LOST], asks('is Lost'), 'a'],
  ['a mistyped choice', [], asks(`${ROOT_DISK_ANNOTATION}: no VM of this name has left a disk "New"`), 'New'],
])('a new VM with %s', (_, disks, expected, choice = undefined) => {
  expect(chooseKeptDisk(vmWith(choice), disks)).toEqual(expected);
});

test('a new VM does not take a disk whose guest has another static address', () => {
  const vm = vmWith(undefined, { network: { mode: 'Attached', attachment: 'lan', address: '203.0.113.9/24' } });
  const diskWith = (address: string) => [kept('a', {}, { addresses: [`lan=${address}`] })];
  expect(chooseKeptDisk(vm, diskWith('203.0.113.9'))).toMatchObject({ name: 'a' });
  expect(chooseKeptDisk(vm, diskWith('203.0.113.8'))).toEqual(asks('another address than spec.network'));
});

test('a new VM waits for a report that is due, and does not take the disk of another UUID', () => {
  expect(chooseKeptDisk(vmWith(), [], 'Node n')).toEqual(waits('Node n has not reported'));
  expect(chooseKeptDisk(vmWith(undefined, { uuid: UUID.replace('1', '2') }), [kept('a')])).toEqual(asks('spec.uuid'));
});

test.each<[string | undefined, object, boolean]>([
  [undefined, {}, true],
  ['new', {}, false],
  [undefined, { deletionPolicy: 'Delete' }, false],
  ['a', { deletionPolicy: 'Delete' }, true],
  [undefined, { image: { backup: 'monday' } }, true],
  [undefined, { root: { disk: 'a' } }, false],
])('with the choice %s and the spec %j, whether a VM looks for a kept disk', (choice, spec, expected) => {
  expect(looksForKeptDisk(vmWith(choice, spec))).toBe(expected);
});

test('a VM from a backup gets the disk of that backup back, and restores nothing', () => {
  const vm = vmWith(undefined, { image: { backup: 'monday' } });
  const from = (backup: string) => kept('a', {}, { image: identifyImage({ backup }) });
  expect(chooseKeptDisk(vm, [from('monday')])).toEqual(from('monday').disk);
  expect(chooseKeptDisk(vm, [from('sunday')])).toEqual(asks('another image'));
  expect(backupToRestore(withKeptDisk(vm, from('monday').disk))).toBeUndefined();
  expect(identifyImage({ ...computeNode('db').spec.image, backup: 'monday' })).toBe(OWNER.image);
});

test('the choice of a restore holds for its VM, and not for a copy of that object', () => {
  const created = vmWith(NEW_DISK_ONCE);
  const bound = vmWith(bindChoice(created)[ROOT_DISK_ANNOTATION]);
  const copy = { ...bound, metadata: { ...bound.metadata, uid: 'another' } };
  expect([created, bound, copy].map(looksForKeptDisk)).toEqual([false, false, true]);
  expect(chooseKeptDisk(copy, [kept('a')])).toEqual(kept('a').disk);
});

const IN_CLAIM = kept('a', {
  disk: { name: 'a', namespace: 'default', claimName: 'a', storageClass: 'slow', owner: OWNER },
});

test.each<[object, EarlierDisk, object | undefined]>([
  [{}, IN_CLAIM, IN_CLAIM.disk],
  [{ storageClassName: 'slow' }, IN_CLAIM, IN_CLAIM.disk],
  [{ storageClassName: 'fast' }, IN_CLAIM, asks('spec.root.storageClassName')],
  [{ storage: 'NodeLocal' }, IN_CLAIM, asks('has the storage PersistentVolumeClaim')],
  [{ storageClassName: 'fast' }, kept('a'), asks('has the storage NodeLocal')],
])('a new VM with the root %j takes only a disk on such storage', (root, disk, expected) => {
  expect(chooseKeptDisk(vmWith(undefined, { root }), [disk])).toEqual(expected);
});

test.each([
  [undefined, undefined, 'Bridge'],
  [undefined, 'Nat', 'Nat'],
  ['Nat', undefined, 'Nat'],
])('a VM with the mode %s, on a disk with the record %s, gets %s', (mode, networkMode, expected) => {
  const vm = withKeptDisk(vmWith(undefined, { network: { mode } }), kept('a', {}, { networkMode }).disk);
  expect(networkModeOf(vm)).toBe(expected);
});

test('a disk that is taken back is never imported again, and is erased only once the VM has had it', () => {
  const onDisk = (state: string) => {
    const { vm } = scenario({
      spec: { deletionPolicy: 'Delete', sshKeys: ['ssh-ed25519 AAAA'] },
      placement: { state },
    });
    return { ...vm, status: { ...vm.status, bootCount: 0, sshKeys: undefined, diskOrigin: { period: 'earlier' } } };
  };
  const vm = onDisk('Bound');
  expect(toDefinition(vm, vm.status.placement, {})).toMatchObject({ requireDisk: true, adoptedBy: 'i' });
  expect(lineageOf(vm)).toMatchObject([{ id: 'earlier' }]);
  expect(recordSshKeys(vm).revision).toBe(1);
  expect([chooseDiskOutcome(vm, {}), chooseDiskOutcome(onDisk('Releasing'), {})]).toEqual(['Deleted', 'Existing']);
});

test("a VM with root.disk is related to that disk's backups, but does not descend from them", () => {
  const vm = { ...vmWith(undefined, { root: { disk: 'a' } }), status: { diskOrigin: { period: 'earlier' } } };
  expect(lineageOf(vm)).toMatchObject([{ id: vm.metadata.uid }, { id: 'earlier', until: '1970-01-01T00:00:00Z' }]);
});
