import { expect, test } from 'vitest';
import type { ComputeDisk } from '../../../crds/compute/compute-disk.ts';
import { toErasure } from '../audit/erasure.ts';
import { SYSTEM_NAMESPACE } from '../names.ts';
import { planWrites, SETTLE_MS, trackWanted } from './compute-disk-writes.ts';
import { describeDisks, keyOf } from './compute-disks.ts';
import type { Disk } from './disk.ts';
import { findProblem, type KeptDisk } from './kept-disk.ts';
import { recallDisk } from './node-loss.ts';

const ID = '0b0e7d0c-3f0a-4a53-9c57-6d1f0c2a8e11';
const PATH = `/var/lib/holdfast/disks/${ID}`;
const OWNER = { namespace: 'team', name: 'db' };

/** Only the namespace `team` exists. */
function keep(cluster: string, disk: Disk, pod?: string): KeptDisk {
  const hasNamespace = disk.owner?.namespace === 'team';
  const listedIn = hasNamespace ? 'team' : SYSTEM_NAMESPACE;
  return { cluster, disk, listedIn, problem: findProblem(disk, hasNamespace, pod) };
}

const local = (fields: object = {}, pod?: string) =>
  keep('east', { name: ID, diskId: ID, node: 'node-1', owner: { ...OWNER, mac: 'fa:16:3e:00:00:01' }, ...fields }, pod);
const claim = (namespace: string) =>
  keep('west', { name: 'vm-db-1', namespace, claimName: 'vm-db-1', owner: { ...OWNER, namespace } });
const describeAll = (...disks: KeptDisk[]) => describeDisks(disks);
const UNCHANGED = {
  wanted: new Map(),
  erasing: new Set<ComputeDisk>(),
  isUnobservable: () => false,
  isNamespaceDeleted: () => false,
  nowMs: 0,
};

test("a retained disk is in its owner's namespace, with its location", () => {
  const retained = { state: 'Retained', lastUsedBy: OWNER };
  expect(describeAll(local(), claim('team')).map((object) => [keyOf(object), object.spec])).toEqual([
    [`team/${ID}`, { ...retained, storage: 'NodeLocal', cluster: 'east', node: 'node-1', path: PATH }],
    ['team/vm-db-1', { ...retained, storage: 'PersistentVolumeClaim', cluster: 'west', claimName: 'vm-db-1' }],
  ]);
});

test.each([
  ['UsedByPod', 'team', 'Pod team/vm-db-1 still uses', local({}, 'team/vm-db-1')],
  ['UsedByPod', 'holdfast-vm-system', 'Pod old/vm-db-1', local({ owner: undefined }, 'old/vm-db-1')],
  ['NoOwner', 'holdfast-vm-system', `${PATH}/data/owner.json`, local({ owner: undefined })],
  ['NamespaceGone', 'holdfast-vm-system', 'Namespace gone is gone', local({ owner: { ...OWNER, namespace: 'gone' } })],
  ['NamespaceGone', 'holdfast-vm-system', 'delete this ComputeDisk', claim('gone')],
])('an orphan with reason %s is in %s and says "%s"', (reason, namespace, text, disk) => {
  expect(describeAll(disk)).toMatchObject([
    { metadata: { namespace }, spec: { state: 'Orphaned', reason, message: expect.stringContaining(text) } },
  ]);
});

test('copies of a disk share one object, whatever their order', () => {
  const copies = [local({ node: 'node-2' }), local()];
  const message =
    '2 disks have this name. Deleting the ComputeDisk erases only this one. Another is in cluster east, node node-2.';
  expect(describeAll(...copies)).toMatchObject([{ spec: { node: 'node-1', message } }]);
  expect(describeAll(...copies.toReversed())).toEqual(describeAll(...copies));
});

test('a changed description is written once it has settled', () => {
  const [before, after] = [describeAll(local({}, 'team/vm-db-1')), describeAll(local())];
  const wanted = trackWanted(trackWanted(trackWanted(new Map(), before, 0), after, 9000), after, 10_000);
  const plan = (nowMs: number) => planWrites({ ...UNCHANGED, wanted, existing: before, nowMs });
  expect(plan(9000 + SETTLE_MS - 1)).toEqual([]);
  expect(plan(9000 + SETTLE_MS)).toEqual([{ verb: 'update', object: after[0] }]);
});

test('a deleted object goes once its disk is erased, and is then left to other finalizers', () => {
  const plan = (object: ComputeDisk, ...erasing: ComputeDisk[]) =>
    planWrites({ ...UNCHANGED, existing: [object], erasing: new Set(erasing) }).map(({ verb }) => verb);
  const object = describeAll(local())[0]!;
  const deleted = { ...object, metadata: { ...object.metadata, deletionTimestamp: '2026-01-01T00:00:00Z' } };
  expect([plan(object), plan(deleted, deleted), plan(deleted)]).toEqual([['delete'], [], ['delete']]);
  expect(plan({ ...deleted, metadata: { ...deleted.metadata, finalizers: ['example.com/other'] } })).toEqual([]);
});

test('an object goes with its namespace, even while its node is unreachable', () => {
  const [object] = describeAll(local());
  const deleted = { ...object!, metadata: { ...object!.metadata, deletionTimestamp: '2026-01-01T00:00:00Z' } };
  const input = { ...UNCHANGED, existing: [deleted], erasing: new Set([deleted]), isUnobservable: () => true };
  expect(planWrites(input)).toEqual([]);
  expect(planWrites({ ...input, isNamespaceDeleted: () => true })).toEqual([{ verb: 'delete', object: deleted }]);
});

test('a disk says so if no drain would wait for it', () => {
  const [{ spec }] = describeAll({ ...local(), node: 'node-1', lacksHold: true }) as [ComputeDisk];
  expect(spec.message).toMatch(/^No drain waits for this disk, because pod holdfast-vm-system.wait-for-vm-disks-/);
});

test('an object of an earlier release gets the finalizer', () => {
  const object = describeAll(local())[0]!;
  const existing = [{ ...object, metadata: { ...object.metadata, finalizers: undefined } }];
  const wanted = trackWanted(new Map(), [object], 0);
  expect(planWrites({ ...UNCHANGED, wanted, existing, nowMs: SETTLE_MS })).toEqual([{ verb: 'update', object }]);
});

test('a claim on a local volume shows its node, and is not taken for a directory of that node', () => {
  const kept = { ...claim('team'), node: 'node-1' };
  const [listed] = describeAll(kept);
  expect(listed?.spec).toMatchObject({ storage: 'PersistentVolumeClaim', node: 'node-1' });
  expect(recallDisk(listed!, 'Deleted', false)).toBeUndefined();
  expect(toErasure({ ...kept, listed }).node).toBeUndefined();
});
