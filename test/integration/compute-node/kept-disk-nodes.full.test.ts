/** Kept disks on a node that is drained, short of space or deleted. */
import { expect, test } from 'vitest';
import * as names from '../../../core/compute-node/names.ts';
import { classify } from '../../../core/notifier/classify.ts';
import { buildNotification, formatHeadline } from '../../../core/notifier/notification.ts';
import type { RecordedEvent } from '../../../core/notifier/types.ts';
import { REMOVAL_TAINTS } from '../../../core/well-known-keys.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import { computeDisks, computeNodes, nodes, pods } from '../../../kubernetes/resource-types.ts';
import {
  agentOf,
  boot,
  createLocalVolume,
  disks,
  drain,
  from,
  HOLD,
  leave,
  leaveClaim,
  like,
  listDisks,
  node,
  otherDisks,
  plane,
  RUNNING,
  specOf,
  useKeptDisks,
  whenListed,
} from './kept-disk-fixture.ts';
import { createNodeAgent } from './simulated-agents.ts';

useKeptDisks();

const REFUSED = 429;

async function tryEviction({ namespace, name }: typeof HOLD): Promise<number> {
  const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name } };
  return (await plane.stack.api('POST', `/api/v1/namespaces/${namespace}/pods/${name}/eviction`, eviction)).status;
}

test('a node that is short of space names its kept disks, and keeps them', async () => {
  const [id, used] = await Promise.all([leave(), boot('used')]);
  node.isShortOfSpace = true;
  expect(await plane.whenEvent('node-1', 'KeptDisksFillNode')).toMatchObject({
    type: 'Warning',
    message: like(`no VM uses: default/${id} (1 MiB). Delete`),
  });
  await whenListed(id, { message: 'Node node-1 is short of space.' });
  expect(disks.listDirectories()).toEqual([id, used].sort());
});

test('a drain takes a kept disk and a kept claim on a local volume along, and their names still find them', async () => {
  const [id, claim] = await Promise.all([leave(), leaveClaim('local')]);
  await createLocalVolume('local', 'node-2');
  await plane.kubectl('uncordon', 'node-2');
  const hard = 'pods=0,secrets=0,persistentvolumeclaims=1';
  await plane.kubectl('create', 'quota', 'full', `--hard=${hard}`);
  await expect.poll(async () => Object.keys((await plane.get('quota', 'full')).status?.used ?? {})).toHaveLength(3);
  await drain().finally(() => plane.kubectl('delete', 'quota', 'full'));
  expect([disks.list(), otherDisks.list()]).toMatchObject([[], [{ owner: { name: 'old', aliases: [id] } }]]);
  await expect.poll(async () => (await plane.client.list(computeNodes)).items).toEqual([]);
  const lastUsers = async () =>
    (await listDisks()).map(({ spec }) => [spec.lastUsedBy?.name, spec.node, spec.nodeState]).sort();
  await expect.poll(lastUsers).toEqual([
    ['local', 'node-2', undefined],
    ['old', 'node-2', undefined],
  ]);
  expect(await plane.kubectl('get', 'pvc')).not.toContain(claim);
  expect(await plane.holdfast('get', 'disks')).toMatch(/^vm-move-local-.* node-2 /m);
  await Promise.all([plane.createVm('a', from(id)), plane.createVm('b', from(claim))]);
  for (const name of ['a', 'b']) await plane.whenStatus(name, { phase: 'Running', placement: { node: 'node-2' } });
});

test('a drain reboots a VM without a policy, and a cordon does not', async () => {
  await boot('bridge');
  await plane.kubectl('uncordon', 'node-2');
  await plane.kubectl('cordon', 'node-1');
  const conditions = expect.arrayContaining([expect.objectContaining({ reason: 'AwaitingDrain' })]);
  expect((await plane.whenStatus('bridge', { ...RUNNING, conditions })).migration).toBeUndefined();
  await drain();
  const migration = { phase: 'Completed', cause: 'Cordon', mode: 'Restart' };
  await plane.whenStatus('bridge', { phase: 'Running', placement: { node: 'node-2' }, migration });
});

test('a kept disk that cannot move says why, and holds the drain until it may stay', async () => {
  const id = await leave();
  const drained = drain();
  const message = expect.stringMatching(`No node can take.*${names.ON_CORDON_ANNOTATION}=Stay`);
  await whenListed(id, { drain: 'Blocked', message });
  expect(await plane.whenEvent(id, 'DiskAtRisk')).toMatchObject({ type: 'Warning' });
  expect(await tryEviction(HOLD)).toBe(REFUSED);
  await plane.kubectl('annotate', 'computedisk', id, `${names.ON_CORDON_ANNOTATION}=Stay`);
  await drained;
  await whenListed(id, { drain: 'Stays', node: 'node-1' });
  await expect.poll(async () => (await plane.client.list(computeNodes)).items).toEqual([]);
  expect(disks.listDirectories()).toEqual([id]);
});

test('the cap on drains ends the hold, counted from the drain and not from the cordon', async () => {
  await plane.controllers.at(-1)?.stop();
  await plane.startController({ HOLDFAST_MAX_DRAIN_SECONDS: '3' });
  const id = await leave();
  await plane.kubectl('cordon', 'node-1');
  // The leader writes a change only once it has lasted for longer than this cap.
  await whenListed(id, { drain: 'Blocked' });
  expect(await tryEviction(HOLD)).toBe(REFUSED);
  await drain();
  expect(await findObject(plane.client, pods, HOLD)).toBeUndefined();
  expect(disks.listDirectories()).toEqual([id]);
});

test('a retained disk is named before its node goes, is lost with it, and returns with it', async () => {
  const retained = await leave();
  await plane.client.delete(pods, agentOf('node-1'), { gracePeriodSeconds: 0 });
  await plane.kubectl('cordon', 'node-1');
  expect(await plane.whenEvent(retained, 'DiskAtRisk')).toMatchObject({ type: 'Warning' });
  expect(await plane.holdfast('get', 'disks', retained)).toContain('Node node-1 is cordoned');
  await plane.kubectl('taint', 'node', 'node-1', `${REMOVAL_TAINTS[0]}=true:NoSchedule`);
  await whenListed(retained, { state: 'Retained', nodeState: 'BeingRemoved' });
  const { metadata, status } = await plane.client.get(nodes, { name: 'node-1' });
  await plane.kubectl('delete', 'node', 'node-1');
  const lost = await plane.whenEvent(retained, 'DiskLost');
  expect(lost).toMatchObject({ type: 'Warning' });
  const object = await plane.client.get(computeDisks, { namespace: 'default', name: retained });
  const notification = buildNotification(classify(lost as RecordedEvent)!, object);
  expect(formatHeadline(notification!)).toBe(`ComputeDisk default/${retained} is lost`);
  expect(await plane.holdfast('get', 'disks')).toMatch(new RegExp(`^${retained} +Lost `, 'm'));
  const { name, labels, annotations } = metadata;
  await plane.apply({ apiVersion: 'v1', kind: 'Node', metadata: { name, labels, annotations }, status });
  await createNodeAgent(plane.client, 'node-1');
  await whenListed(retained, { state: 'Retained' });
  expect(await specOf(retained)).not.toHaveProperty('lostAt');
});
