import { expect, test } from 'vitest';
import type { ComputeDisk } from '../../../crds/compute/compute-disk.ts';
import { planWrites, SETTLE_MS, trackWanted } from './compute-disk-writes.ts';
import { describeDisks, keyOf, type UnusedDisk } from './compute-disks.ts';

const ID = '0b0e7d0c-3f0a-4a53-9c57-6d1f0c2a8e11';
const PATH = `/var/lib/holdfast/disks/${ID}`;
const OWNER = { namespace: 'team', name: 'db' };

const local = (fields: object = {}): UnusedDisk => ({
  cluster: 'east',
  disk: { name: ID, diskId: ID, node: 'node-1', owner: { ...OWNER, mac: 'fa:16:3e:00:00:01' }, ...fields },
});
const claim = (namespace: string): UnusedDisk => ({
  cluster: 'west',
  disk: { name: 'vm-db-1', namespace, claimName: 'vm-db-1', owner: { ...OWNER, namespace } },
});
const describeAll = (...disks: UnusedDisk[]) => describeDisks(disks, (namespace) => namespace === 'team');

test("a retained disk is in its owner's namespace, with its location", () => {
  const retained = { state: 'Retained', lastUsedBy: OWNER };
  expect(describeAll(local(), claim('team')).map((object) => [keyOf(object), object.spec])).toEqual([
    [`team/${ID}`, { ...retained, storage: 'NodeLocal', cluster: 'east', node: 'node-1', path: PATH }],
    ['team/vm-db-1', { ...retained, storage: 'PersistentVolumeClaim', cluster: 'west', claimName: 'vm-db-1' }],
  ]);
});

test.each([
  ['UsedByPod', 'team', 'Pod team/vm-db-1 still uses', { ...local(), pod: 'team/vm-db-1' }],
  ['UsedByPod', 'holdfast-vm-system', 'Pod old/vm-db-1', { ...local({ owner: undefined }), pod: 'old/vm-db-1' }],
  ['NoOwner', 'holdfast-vm-system', `${PATH}/data/owner.json`, local({ owner: undefined })],
  ['NamespaceGone', 'holdfast-vm-system', `remove ${PATH}`, local({ owner: { ...OWNER, namespace: 'gone' } })],
  ['NamespaceGone', 'holdfast-vm-system', 'delete the claim', claim('gone')],
])('an orphan with reason %s is in %s and says "%s"', (reason, namespace, text, disk) => {
  expect(describeAll(disk)).toMatchObject([
    { metadata: { namespace }, spec: { state: 'Orphaned', reason, message: expect.stringContaining(text) } },
  ]);
});

test('copies of a disk share one object, whatever their order', () => {
  const copies = [local({ node: 'node-2' }), local()];
  const message = '2 disks have this name. Another is in cluster east, node node-2.';
  expect(describeAll(...copies)).toMatchObject([{ spec: { node: 'node-1', message } }]);
  expect(describeAll(...copies.toReversed())).toEqual(describeAll(...copies));
});

test('a changed description is written once it has settled', () => {
  const [before, after] = [describeAll({ ...local(), pod: 'team/vm-db-1' }), describeAll(local())];
  const wanted = trackWanted(trackWanted(trackWanted(new Map(), before, 0), after, 9000), after, 10_000);
  const plan = (nowMs: number) => planWrites({ wanted, existing: before, isUnobservable: () => false, nowMs });
  expect(plan(9000 + SETTLE_MS - 1)).toEqual([]);
  expect(plan(9000 + SETTLE_MS)).toEqual([{ verb: 'update', object: after[0] }]);
});

test('an object that a finalizer keeps is deleted only once', () => {
  const plan = (existing: ComputeDisk[]) =>
    planWrites({ wanted: new Map(), existing, isUnobservable: () => false, nowMs: 0 });
  const object = describeAll(local())[0]!;
  expect(plan([object])).toEqual([{ verb: 'delete', object }]);
  expect(plan([{ ...object, metadata: { ...object.metadata, deletionTimestamp: '2026-01-01T00:00:00Z' } }])).toEqual(
    [],
  );
});
