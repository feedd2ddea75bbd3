/** The erasure of a kept disk whose ComputeDisk is deleted. */
import { expect, test } from 'vitest';
import * as names from '../../../core/compute-node/names.ts';
import { erasePodRef } from '../../../core/compute-node/pod/cleanup-pod.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import { pods } from '../../../kubernetes/resource-types.ts';
import { WORKFLOW_QUEUE } from '../../../workflows/queues.ts';
import { phaseAttribute } from '../../../workflows/search-attributes.ts';
import {
  disks,
  erase,
  from,
  leave,
  leaveClaim,
  like,
  listDisks,
  node,
  otherDisks,
  plane,
  RUNNING,
  useKeptDisks,
  whenListed,
  whenNoCleanup,
} from './kept-disk-fixture.ts';
import { BEHAVIOR_LABEL } from './simulated-transfer.ts';

useKeptDisks();

const whenAudited = (sentence: string, ...target: string[]) =>
  expect
    .poll(async () => JSON.parse(await plane.holdfast('audit', ...target, '-o', 'json')).entries)
    .toContainEqual(expect.objectContaining({ message: like(sentence) }));
const whenErasePodRuns = (id: string) =>
  expect.poll(async () => (await findObject(plane.client, pods, erasePodRef(id)))?.status?.phase).toBe('Running');

test.for(['runs', 'is down'])('deleting a ComputeDisk while the controller %s erases that disk', async (state) => {
  const [id, other, claim] = await Promise.all([leave(), leave(), leaveClaim(state.replace(' ', '-'))]);
  if (state === 'is down') await plane.controllers.at(-1)?.stop();
  await erase(id, claim);
  if (state === 'is down') {
    expect(await plane.holdfast('get', 'disks')).toMatch(new RegExp(`^${id} +Erasing `, 'm'));
    await plane.startController();
  }
  await expect.poll(listDisks).toMatchObject([{ metadata: { name: other } }]);
  expect([disks.listDirectories(), (await plane.get('pvc')).items]).toEqual([[other], []]);
  for (const name of [id, claim]) await plane.whenEvent(name, 'DiskErased');
  await whenNoCleanup();
  const disk = `disk \`${id}\` of VM \`old\` on node \`node-1\` in cluster \`local\``;
  await whenAudited(`Erase ${disk}. Its ComputeDisk was deleted`, `disk/${id}`);
  await whenAudited(`Erased ${disk}`, 'vm/old');
  await whenAudited(`in claim \`${claim}\` in cluster \`local\`: the claim is deleted, but volume`);
});

test('a terminated erasure is started again, and one that is started by hand erases nothing', async () => {
  const [id, other] = await Promise.all([leave(), leave()]);
  const { workflow } = plane.temporal;
  const { uid } = (await plane.get('computedisk', other)).metadata;
  const erasure = {
    kind: 'ComputeDisk',
    uid,
    namespace: 'default',
    name: other,
    vm: 'old',
    cluster: 'local',
    node: 'node-1',
  };
  const runByHand = (input: object) =>
    workflow.execute('diskErasure', {
      workflowId: `computedisk/default/${other}`,
      taskQueue: WORKFLOW_QUEUE,
      args: [input],
    });
  await expect(runByHand(erasure)).rejects.toHaveProperty('cause.message', like('Did not erase disk'));
  await expect(runByHand({ ...erasure, node: 1 })).rejects.toHaveProperty('cause.message', like('The field node'));

  node.heldPod = erasePodRef(id).name;
  await erase(id);
  await whenErasePodRuns(id);
  const handle = workflow.getHandle(`computedisk/default/${id}`);
  await handle.terminate();
  const readPhase = async () => (await handle.describe()).status.name;
  await expect.poll(readPhase).toBe('RUNNING');
  await expect.poll(async () => (await handle.describe()).typedSearchAttributes.get(phaseAttribute)).toBe('Erasing');
  node.heldPod = '';
  expect(await handle.result()).toMatchObject({ outcome: 'Erased' });
  expect(disks.listDirectories()).toEqual([other]);
});

test('without Temporal, an erasure waits and says so, and a namespace can be deleted', async () => {
  await plane.kubectl('create', 'namespace', 'outage');
  const [id, kept] = await Promise.all([leave(), leave('outage')]);
  const temporal = plane.stack.process('temporal');
  await temporal.stop();
  try {
    await erase(id);
    await plane.kubectl('delete', 'namespace', 'outage');
    await whenListed(id, { message: 'The erasure waits for Temporal.' });
    expect(disks.listDirectories()).toEqual([id, kept].sort());
  } finally {
    await temporal.start();
  }
  await whenAudited('Erased disk', `disk/${id}`);
  expect(disks.listDirectories()).toEqual([kept]);
});

test('deleting the CRD erases no disk', async () => {
  const [id, claim] = await Promise.all([leave(), leaveClaim('crd')]);
  await plane.kubectl('delete', 'crd', 'computedisks.compute.holdfast.dev');
  await plane.holdfast('install');
  for (const name of [id, claim]) await whenListed(name, { state: 'Retained' });
  await whenNoCleanup();
  expect(disks.listDirectories()).toEqual([id]);
});

test('a VM is not placed on a disk that a pod is about to erase', async () => {
  const id = await leave();
  node.heldPod = erasePodRef(id).name;
  await erase(id);
  await whenErasePodRuns(id);
  await plane.createVm('late', from(id));
  const { placement } = await plane.whenStatus('late', { reason: 'DiskNotFound', message: like('is being erased') });
  expect(placement).toBeUndefined();
});

test('both copies of a move that is undecided when its namespace is deleted are listed, and can be erased', async () => {
  await plane.apply({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'moving' } });
  const owner = { namespace: 'moving', name: 'db' };
  await plane.createVm('moving/db', { podLabels: { [BEHAVIOR_LABEL]: 'silent' } });
  await plane.whenStatus('moving/db', RUNNING);
  await plane.kubectl('uncordon', 'node-2');
  await plane.holdfast('vm', 'migrate', 'db', '-n', 'moving', '--restart', '--no-wait');
  const { placement, migration } = await plane.whenStatus('moving/db', { migration: { phase: 'Yielded' } });
  const [source = '', target = ''] = [placement?.instanceId, migration?.targetInstanceId];
  disks.add(source, owner, [`root.qcow2.${target}.yielded`]);
  otherDisks.add(target, owner, [`root.${target}.incoming`]);
  await plane.kubectl('delete', 'namespace', 'moving');
  await whenListed(source, { state: 'Orphaned', reason: 'HandedOver' });
  await whenListed(target, { state: 'Orphaned', reason: 'Incomplete' });
  await erase(source, target, `--namespace=${names.SYSTEM_NAMESPACE}`);
  await expect.poll(() => [...disks.listDirectories(), ...otherDisks.listDirectories()]).toEqual([]);
  await whenNoCleanup();
});
