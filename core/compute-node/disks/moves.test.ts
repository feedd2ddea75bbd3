import { expect, test } from 'vitest';
import type { ComputeDisk } from '../../../crds/compute/compute-disk.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import { computeNode } from '../../../test/support/fixtures/compute-nodes.ts';
import { ON_CORDON_ANNOTATION, SYSTEM_NAMESPACE } from '../names.ts';
import type { KeptDisk } from './kept-disk.ts';
import { isMover, ownerNamespaceOf } from './mover.ts';
import { describeDrain, holdsDrain, planMovers, renderMover } from './moves.ts';

const DISK = { name: 'a', diskId: 'a', node: 'n' };
const DELETED = { deletionTimestamp: '2026-01-01T00:00:00Z' };
const COPYING = { migration: { phase: 'Copying' } };

const kept = (changes: Partial<KeptDisk> = {}): KeptDisk => ({
  ...{ disk: DISK, cluster: 'local', listedIn: 'team', node: 'n', nodeState: 'Cordoned' },
  ...changes,
});
const listed = (metadata: object) => ({ listed: { metadata } as ComputeDisk });
const moved = (status: object = {}) => ({ mover: computeNode('mover', {}, status as ComputeNode['status']) });
const blocked = (reason: string) =>
  moved({ conditions: [{ type: 'DrainBlocked', status: 'True', reason, message: 'why' }] });
const STAYS = listed({ annotations: { [ON_CORDON_ANNOTATION]: 'Stay' } });

test.each<[string, Partial<KeptDisk>, string?, string?]>([
  ['is on a schedulable node', { nodeState: undefined }],
  ['is lost', { nodeState: 'Deleted' }],
  ['is only a part', { disk: { ...DISK, remnant: 'Incomplete' } }],
  ['has no mover yet', {}, 'Moving'],
  ['waits for its turn', blocked('TooManyMigrations'), 'Moving'],
  ['may stay', { ...STAYS, ...blocked('NoCapacity') }, 'Stays'],
  ['has no node agent', { disk: { ...DISK, isOffline: true } }, 'Blocked', 'not ready'],
  ['has no owner', { problem: { reason: 'NoOwner', message: '' } }, 'Moving'],
  ['has lost its namespace', { problem: { reason: 'NamespaceGone', message: '' } }, 'Moving'],
  ['a pod uses', { problem: { reason: 'UsedByPod', message: '' } }, 'Blocked', 'no pod uses it'],
  ['was handed over', { problem: { reason: 'HandedOver', message: '' } }, 'Blocked', 'outdated'],
  ['finds no target', blocked('NoCapacity'), 'Blocked', 'reports: why'],
  [
    'has a mover whose step fails',
    moved({ stepError: { reason: 'PodRefused', message: 'quota' } }),
    'Blocked',
    'quota',
  ],
  ['has a mover without room', moved({ reason: 'Unschedulable', message: 'memory' }), 'Blocked', 'memory'],
])('the drain of a kept disk that %s', (_, changes, drain = undefined, cause = undefined) => {
  expect(describeDrain(kept(changes))).toEqual(drain && { drain, cause: cause && expect.stringContaining(cause) });
});

test('a lost disk holds no drain of a new node with the same name', () => {
  expect([holdsDrain(kept()), holdsDrain(kept({ nodeState: 'Deleted' }))]).toEqual([true, false]);
});

test('a node has four movers at most, and only for disks that can and must move', () => {
  const busy = kept(moved());
  const waiting = [kept(), kept(), kept(), kept()];
  const elsewhere = kept({ node: 'm' });
  const others = [kept(STAYS), kept(listed(DELETED)), kept({ nodeState: undefined })];
  const { create, remove } = planMovers([...others, busy, ...waiting, elsewhere], [busy.mover!]);
  expect({ create, remove }).toEqual({ create: [...waiting.slice(0, 3), elsewhere], remove: [] });
});

test.each<[string, Partial<KeptDisk>, boolean]>([
  ['is blocked', blocked('NoCapacity'), false],
  ['has arrived', { ...moved({ migration: { phase: 'Completed' } }), nodeState: undefined }, true],
  ['may stay', { ...moved({ migration: { phase: 'Pending' } }), ...STAYS }, true],
  ['is being copied, despite an uncordon', { ...moved(COPYING), nodeState: undefined }, false],
  ['is being copied, but is to be erased', { ...moved(COPYING), ...listed(DELETED) }, true],
])('whether the mover goes of a disk that %s', (_, changes, goes) => {
  expect(planMovers([kept(changes)], [changes.mover!])).toEqual({ create: [], remove: goes ? [changes.mover] : [] });
});

test("only a mover in Holdfast's namespace acts for another namespace", () => {
  const disk = { ...DISK, owner: { namespace: 'gone', name: 'db' } };
  const moverIn = (listedIn: string) => renderMover(kept({ disk, listedIn }), []);
  const mover = moverIn(SYSTEM_NAMESPACE);
  const started = { ...mover, spec: { ...mover.spec, powerState: 'Running' as const } };
  expect([mover, moverIn('team'), started].map(ownerNamespaceOf)).toEqual(['gone', 'team', SYSTEM_NAMESPACE]);
});

test('a mover without a disk is deleted once', () => {
  const { mover } = moved();
  const deleted = { ...mover, metadata: { ...mover.metadata, ...DELETED } };
  expect(planMovers([], [mover, deleted]).remove).toEqual([mover]);
});

test("a mover is named after the disk's VM, and one that 0.9 has named is still a mover", () => {
  const moverOf = (name: string) => {
    const disk = { name: 'vm-db-1', namespace: 'team', claimName: 'vm-db-1', owner: { namespace: 'team', name } };
    return renderMover(kept({ disk, listedIn: 'team' }), []);
  };
  const mover = moverOf('db');
  const hash = mover.metadata.name.split('-').at(-1);
  const named = (name: string) => ({ ...mover, metadata: { ...mover.metadata, name } });
  expect(mover.metadata.name).toBe(`move-db-${hash}`);
  expect(moverOf(`${'a'.repeat(23)}-long`).metadata.name).toBe(`move-${'a'.repeat(23)}-${hash}`);
  expect([mover, named(`move-disk-${hash}`), named(`move-copy-${hash}`)].map(isMover)).toEqual([true, true, false]);
});
