/** Runs the pods' commands on real files, and reads the result as the node agent does. */
import { existsSync, mkdirSync, readdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { Placement } from '../../../crds/compute/allocation.ts';
import { NodeDisks } from '../../../test/support/node-disks.ts';
import { renderCleanupPod, renderErasePod, renderRetainPod } from './cleanup-pod.ts';
import { EXPIRY_LINK } from './layout.ts';

const [ID, OTHER] = ['00000000-0000-4000-8000-000000000001', '00000000-0000-4000-8000-000000000002'];
const OWNER = { namespace: 'team', name: 'db' };
const IMAGE = { vmImage: 'vm', imagePullSecrets: [] };
const DISK = { diskId: ID, node: 'n1', expiresAt: '2026-01-02T00:00:00Z' };
const KEEP = renderCleanupPod({ instanceId: ID, node: 'n1' } as Placement, IMAGE, DISK.expiresAt);
const ERASE = renderErasePod(DISK, IMAGE);

function createNode(files?: string[]) {
  const node = new NodeDisks();
  onTestFinished(() => node.remove());
  return { node, data: node.add(ID, OWNER, files), otherData: node.add(OTHER, OWNER) };
}

test('a kept disk gets its expiry, and loses what it does not need', () => {
  const needed = ['agent.json', 'root.raw', 'uefi-variables.fd'];
  const { node, data, otherData } = createNode([...needed, 'import.partial', 'holdfast-snapshot.scratch']);
  mkdirSync(join(data, '.holdfast-restore-1'));
  symlinkSync(otherData, join(data, 'import.verified'));
  node.run(KEEP);
  node.run(KEEP);
  expect(readdirSync(data).sort()).toEqual([...needed, 'owner.json'].sort());
  expect(node.list()).toEqual([
    { id: OTHER, owner: OWNER },
    { id: ID, owner: OWNER, expiresAt: DISK.expiresAt },
  ]);
});

test('a directory without a disk is not kept, and a missing one is no failure', () => {
  const { node } = createNode(['import.partial']);
  node.run(KEEP);
  node.run(KEEP);
  expect(node.listDirectories()).toEqual([OTHER]);
});

test('an expired disk is erased, and no other', () => {
  const { node } = createNode();
  for (const pod of [KEEP, ERASE, ERASE]) node.run(pod);
  expect(node.listDirectories()).toEqual([OTHER]);
});

test('a late erase pod leaves a disk that was taken, or has a new expiry', () => {
  const { node, data } = createNode();
  for (const pod of [KEEP, renderRetainPod(DISK, IMAGE), ERASE]) node.run(pod);
  expect(node.find(ID)).toEqual({ id: ID, owner: OWNER });
  node.setExpiry(ID, '2026-01-03T00:00:00Z');
  node.run(ERASE);
  expect(existsSync(join(data, 'root.qcow2'))).toBe(true);
});

test('neither an invalid link nor one that qemu could write is an expiry', () => {
  const { node, data } = createNode();
  symlinkSync(DISK.expiresAt, join(data, EXPIRY_LINK));
  node.setExpiry(OTHER, '1');
  expect(node.list().map(({ expiresAt }) => expiresAt)).toEqual([undefined, undefined]);
  expect(node.logged).toEqual([expect.stringContaining('not a time')]);
});
