/** The disks that deleted VMs leave. The cleanup pods run on real files, which the node agent's code reports. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { GRACE_PERIOD_MS } from '../../../core/compute-node/disks/expiry.ts';
import { NODE_REPORT_ANNOTATION, SYSTEM_NAMESPACE } from '../../../core/compute-node/names.ts';
import { erasePodRef } from '../../../core/compute-node/pod/cleanup-pod.ts';
import { classify } from '../../../core/notifier/classify.ts';
import { buildNotification, formatHeadline } from '../../../core/notifier/notification.ts';
import type { RecordedEvent } from '../../../core/notifier/types.ts';
import { REMOVAL_TAINTS } from '../../../core/well-known-keys.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { pause } from '../../../kubernetes/deadline.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import { mergePatch } from '../../../kubernetes/patches.ts';
import { computeDisks, nodes, pods } from '../../../kubernetes/resource-types.ts';
import { NodeDisks } from '../../support/node-disks.ts';
import { type ControlPlane, startControlPlane } from './fixture.ts';
import { createNodeAgent } from './simulated-agents.ts';
import { BEHAVIOR_LABEL } from './simulated-transfer.ts';

const AGENT = { namespace: SYSTEM_NAMESPACE, name: 'agent-node-1' };
const PAST = '2020-01-01T00:00:00Z';
const RUNNING = { phase: 'Running', bootCount: 1 };

const disks = new NodeDisks();
const node = { roomForDisks: Number.POSITIVE_INFINITY, heldPod: '' };
const stopped = new AbortController();
let plane: ControlPlane;
let reporting: Promise<void>;
let count = 0;

function runCleanup(pod: Pod): boolean {
  if (pod.metadata.name === node.heldPod) return false;
  disks.run(pod);
  return true;
}

async function report() {
  const { metadata } = await plane.client.get(pods, AGENT);
  const before = metadata.annotations?.[NODE_REPORT_ANNOTATION] ?? '';
  const found = disks.list();
  const fields = { disks: found, isShortOfSpace: found.length > node.roomForDisks };
  const annotations = { [NODE_REPORT_ANNOTATION]: JSON.stringify({ ...JSON.parse(before), ...fields }) };
  if (annotations[NODE_REPORT_ANNOTATION] !== before)
    await plane.client.patch(pods, AGENT, mergePatch({}, { metadata: { annotations } }));
}

async function keepReporting() {
  while (!stopped.signal.aborted) {
    await report().catch((error: unknown) => {
      if (!isApiError(error)) throw error;
    });
    await pause(250, stopped.signal);
  }
}

async function boot(name: string, namespace = 'default'): Promise<string> {
  await plane.createVm(`${namespace}/${name}`);
  const id = (await plane.whenStatus(`${namespace}/${name}`, RUNNING)).placement?.instanceId ?? '';
  disks.add(id, { namespace, name });
  return id;
}

/** A disk that an earlier VM left. */
function leave(expiresAt?: string): string {
  const id = `${String(++count).padStart(8, '0')}-0000-4000-8000-000000000000`;
  disks.add(id, { namespace: 'default', name: `old-${count}` });
  if (expiresAt !== undefined) disks.setExpiry(id, expiresAt);
  return id;
}

const from = (disk: string) => ({ image: undefined, root: { disk } });
const specOf = async (id: string) =>
  (await plane.client.list(computeDisks)).items.find(({ metadata }) => metadata.name === id)?.spec;
const whenListed = (id: string, spec: object) => expect.poll(() => specOf(id)).toMatchObject(spec);
const whenNoCleanup = () =>
  expect.poll(() => plane.kubectl('get', 'pods', '-n', SYSTEM_NAMESPACE, '--output=name')).not.toContain('disk-');

beforeAll(async () => {
  plane = await startControlPlane({ nodes: 2, agents: { runCleanup } });
  // Only a migration uses the second node.
  await plane.kubectl('cordon', 'node-2');
  reporting = keepReporting();
});
afterAll(async () => {
  stopped.abort();
  await reporting;
  await plane?.stop();
  disks.remove();
});

test('the disk of a deleted namespace stays for a day, and for good once a VM has taken it', async () => {
  await plane.kubectl('create', 'namespace', 'team');
  const id = await boot('db', 'team');
  const earliestMs = Date.now() + GRACE_PERIOD_MS - 1000;
  await plane.kubectl('delete', 'namespace', 'team');
  const { expiresAt = '' } = disks.find(id) ?? {};
  expect(Date.parse(expiresAt)).toBeGreaterThanOrEqual(earliestMs);
  await whenListed(id, { reason: 'NamespaceGone', expiresAt });
  await plane.kubectl('create', 'namespace', 'team');
  await plane.createVm('team/db');
  expect(JSON.stringify(await plane.whenStatus('team/db', RUNNING))).not.toContain('RetainedDiskExists');
  await whenListed(id, { state: 'Retained', expiresAt });
  expect(await plane.holdfast('get', 'disks', '-n', 'team')).toContain(`It is erased at ${expiresAt}`);
  await plane.createVm('team/back', from(id));
  await plane.whenStatus('team/back', { phase: 'Running', placement: { diskId: id } });
  await plane.deleteVms('team/back');
  await whenNoCleanup();
  expect(disks.find(id)).toEqual({ id, owner: { namespace: 'team', name: 'db' } });
});

test('a disk is erased when it expires, and the oldest gives way if the node is short of space', async () => {
  const [newer, older, expired] = [leave('2999-01-02T00:00:00Z'), leave('2999-01-01T00:00:00Z'), leave(PAST)];
  const remaining = disks.listDirectories().filter((id) => id !== older && id !== expired);
  node.roomForDisks = remaining.length;
  expect(await plane.whenEvent(expired, 'DiskExpired')).toMatchObject({ type: 'Normal' });
  expect(await plane.whenEvent(older, 'DiskErasedEarly')).toMatchObject({ type: 'Warning' });
  await expect.poll(() => specOf(older)).toBeUndefined();
  await whenNoCleanup();
  node.roomForDisks = Number.POSITIVE_INFINITY;
  expect(disks.listDirectories()).toEqual(remaining);
  expect(remaining).toContain(newer);
});

test('a VM is not placed on a disk while a late pod may still erase it', async () => {
  const id = leave(PAST);
  node.heldPod = erasePodRef(id).name;
  await expect.poll(async () => (await findObject(plane.client, pods, erasePodRef(id)))?.status?.phase).toBe('Running');
  await plane.createVm('late', from(id));
  expect((await plane.whenStatus('late', { reason: 'DiskNotFound' })).placement).toBeUndefined();
  await expect.poll(() => disks.find(id)?.expiresAt).toBeUndefined();
  node.heldPod = '';
  await plane.whenStatus('late', { phase: 'Running' });
  expect(disks.find(id)).toBeDefined();
});

test('both copies of a move that is undecided when its namespace is deleted are listed, and expire', async () => {
  await plane.apply({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'moving' } });
  await plane.kubectl('uncordon', 'node-2');
  const owner = { namespace: 'moving', name: 'db' };
  await plane.createVm('moving/db', { podLabels: { [BEHAVIOR_LABEL]: 'silent' } });
  await plane.whenStatus('moving/db', RUNNING);
  await plane.holdfast('vm', 'migrate', 'db', '-n', 'moving', '--restart', '--no-wait');
  const { placement, migration } = await plane.whenStatus('moving/db', { migration: { phase: 'Yielded' } });
  const [source = '', target = ''] = [placement?.instanceId, migration?.targetInstanceId];
  // One directory stands for the disks of both nodes.
  disks.add(source, owner, [`root.qcow2.${target}.yielded`]);
  disks.add(target, owner, [`root.${target}.incoming`]);
  await plane.kubectl('delete', 'namespace', 'moving');
  await plane.kubectl('cordon', 'node-2');
  await whenListed(source, { state: 'Orphaned', reason: 'HandedOver', expiresAt: expect.any(String) });
  await whenListed(target, { state: 'Orphaned', reason: 'Incomplete', expiresAt: expect.any(String) });
  for (const id of [source, target]) disks.setExpiry(id, PAST);
  await expect.poll(() => disks.listDirectories().filter((id) => id === source || id === target)).toEqual([]);
  await whenNoCleanup();
});

test('a stopped VM saves a disk that expired while no controller ran, and the grace period can be turned off', async () => {
  await plane.controllers[0]?.kill();
  const id = leave(PAST);
  await plane.createVm('stopped', { ...from(id), powerState: 'Stopped' });
  await plane.startController({ HOLDFAST_VM_KEEP_DELETED_DISKS: 'false' });
  await expect.poll(() => disks.find(id)).toEqual({ id, owner: expect.anything() });
  const erased = await boot('erased');
  await plane.deleteVms('erased');
  await plane.whenEvent('erased', 'DiskDeleted');
  expect(disks.listDirectories()).not.toContain(erased);
});

test('a retained disk is named before its node goes, is lost with it, and returns with it', async () => {
  const [retained, expiring] = [leave(), leave('2999-01-01T00:00:00Z')];
  await plane.kubectl('cordon', 'node-1');
  expect(await plane.whenEvent(retained, 'DiskAtRisk')).toMatchObject({ type: 'Warning' });
  await whenListed(expiring, { nodeState: 'Cordoned' });
  expect(await plane.holdfast('get', 'disks', retained)).toContain('Node node-1 is cordoned');
  await plane.client.delete(pods, AGENT, { gracePeriodSeconds: 0 });
  await plane.kubectl('taint', 'node', 'node-1', `${REMOVAL_TAINTS[0]}=true:NoSchedule`);
  await whenListed(retained, { state: 'Retained', nodeState: 'BeingRemoved' });
  const { metadata, status } = await plane.client.get(nodes, { name: 'node-1' });
  await plane.kubectl('delete', 'node', 'node-1');
  const lost = await plane.whenEvent(retained, 'DiskLost');
  expect(lost).toMatchObject({ type: 'Warning' });
  const object = await plane.client.get(computeDisks, { namespace: 'default', name: retained });
  const notification = buildNotification(classify(lost as RecordedEvent)!, object);
  expect(formatHeadline(notification!)).toBe(`ComputeDisk default/${retained} is lost`);
  expect(await plane.whenEvent(expiring, 'DiskLost')).toMatchObject({ type: 'Normal' });
  expect(await plane.holdfast('get', 'disks')).toMatch(new RegExp(`^${retained} +Lost `, 'm'));
  const events = await plane.kubectl('get', 'events', `--field-selector=involvedObject.name=${expiring}`);
  expect(events).not.toContain('Warning');
  const { name, labels, annotations } = metadata;
  await plane.apply({ apiVersion: 'v1', kind: 'Node', metadata: { name, labels, annotations }, status });
  await createNodeAgent(plane.client, 'node-1');
  await whenListed(retained, { state: 'Retained' });
  expect(await specOf(retained)).not.toHaveProperty('lostAt');
});
