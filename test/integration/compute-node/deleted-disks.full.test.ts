/** The disks that deleted VMs leave. The cleanup pods run on real files, which the node agent's code reports. */
import { randomUUID } from 'node:crypto';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { describeOwner } from '../../../apps/vm-agent/disk/owner-file.ts';
import * as names from '../../../core/compute-node/names.ts';
import { erasePodRef } from '../../../core/compute-node/pod/cleanup-pod.ts';
import { holdPodRef } from '../../../core/compute-node/pod/hold-pods.ts';
import { classify } from '../../../core/notifier/classify.ts';
import { buildNotification, formatHeadline } from '../../../core/notifier/notification.ts';
import type { RecordedEvent } from '../../../core/notifier/types.ts';
import { REMOVAL_TAINTS } from '../../../core/well-known-keys.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { pause } from '../../../kubernetes/deadline.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import { mergePatch } from '../../../kubernetes/patches.ts';
import {
  computeDisks,
  computeNodes,
  nodes,
  persistentVolumes,
  pods,
  secrets,
} from '../../../kubernetes/resource-types.ts';
import { WORKFLOW_QUEUE } from '../../../workflows/queues.ts';
import { phaseAttribute } from '../../../workflows/search-attributes.ts';
import { NodeDisks } from '../../support/node-disks.ts';
import { type ControlPlane, startControlPlane } from './fixture.ts';
import { createNodeAgent } from './simulated-agents.ts';
import { BEHAVIOR_LABEL } from './simulated-transfer.ts';

const RUNNING = { phase: 'Running', bootCount: 1 };
const HOLD = holdPodRef('node-1', 'hold');
const REFUSED = 429;

const [disks, otherDisks] = [new NodeDisks(), new NodeDisks()];
const DISKS_OF: Record<string, NodeDisks> = { 'node-1': disks, 'node-2': otherDisks };
const node = { isShortOfSpace: false, heldPod: '' };
const received = new Set<string>();
const stopped = new AbortController();
let plane: ControlPlane;
let reporting: Promise<void>;

const agentOf = (name: string) => ({ namespace: names.SYSTEM_NAMESPACE, name: `agent-${name}` });

function runCleanup(pod: Pod): boolean {
  if (pod.metadata.name === node.heldPod) return false;
  DISKS_OF[pod.spec.nodeName!]!.run(pod);
  return true;
}

/** Creates the directory of a migration's target, once that has accepted a node-local disk. */
async function receive({ metadata, spec }: Pod) {
  const { labels = {}, annotations = {} } = metadata;
  const id = labels[names.INSTANCE_LABEL]!;
  const { transfer } = JSON.parse(annotations[names.POWER_STATUS_ANNOTATION] ?? '{}');
  if (transfer?.state !== 'accepted' || received.has(id) || !JSON.stringify(spec).includes(names.DISK_ROOT)) return;
  const { data = {} } = await plane.client.get(secrets, metadata);
  const { namespace } = JSON.parse(atob(data[names.GUEST_CONFIG_KEY]!));
  received.add(id);
  const owner = JSON.parse(describeOwner(JSON.parse(annotations[names.DEFINITION_ANNOTATION]!)));
  DISKS_OF[spec.nodeName!]!.add(id, { ...owner, namespace });
}

async function report() {
  for (const pod of await plane.vmPods()) await receive(pod);
  for (const [name, own] of Object.entries(DISKS_OF)) {
    const { metadata } = await plane.client.get(pods, agentOf(name));
    const before = metadata.annotations?.[names.NODE_REPORT_ANNOTATION] ?? '';
    const after = JSON.stringify({ ...JSON.parse(before), disks: own.list(), isShortOfSpace: node.isShortOfSpace });
    const annotations = { [names.NODE_REPORT_ANNOTATION]: after };
    if (after !== before) await plane.client.patch(pods, metadata, mergePatch({}, { metadata: { annotations } }));
  }
}

async function keepReporting() {
  while (!stopped.signal.aborted) {
    await report().catch((error: unknown) => {
      if (!isApiError(error)) throw error;
    });
    await pause(250, stopped.signal);
  }
}

const listDisks = async () => (await plane.client.list(computeDisks)).items;
const specOf = async (id: string) => (await listDisks()).find(({ metadata }) => metadata.name === id)?.spec;
const whenListed = (id: string, spec: object) => expect.poll(() => specOf(id)).toMatchObject(spec);
const whenNoCleanup = () =>
  expect.poll(() => plane.kubectl('get', 'pods', '-n', names.SYSTEM_NAMESPACE, '-o=name')).not.toContain('pod/disk-');
const from = (disk: string) => ({ image: undefined, root: { disk } });
const like = (text: string) => expect.stringContaining(text);
const erase = (...ids: string[]) => plane.kubectl('delete', 'computedisk', ...ids, '--wait=false');
const whenAudited = (sentence: string, ...target: string[]) =>
  expect
    .poll(async () => JSON.parse(await plane.holdfast('audit', ...target, '-o', 'json')).entries)
    .toContainEqual(expect.objectContaining({ message: like(sentence) }));
const whenErasePodRuns = (id: string) =>
  expect.poll(async () => (await findObject(plane.client, pods, erasePodRef(id)))?.status?.phase).toBe('Running');

/** On node-1, because node-2 is cordoned. */
async function boot(name: string, namespace = 'default', spec: object = {}): Promise<string> {
  await plane.createVm(`${namespace}/${name}`, spec);
  const id = (await plane.whenStatus(`${namespace}/${name}`, RUNNING)).placement?.instanceId ?? '';
  const { annotations = {} } = (await plane.vmPods(name))[0]!.metadata;
  disks.add(id, { namespace, ...JSON.parse(describeOwner(JSON.parse(annotations[names.DEFINITION_ANNOTATION]!))) });
  return id;
}

/** A disk that an earlier VM left on node-1. */
async function leave(namespace = 'default'): Promise<string> {
  const id = randomUUID();
  disks.add(id, { namespace, name: 'old' });
  await whenListed(id, { state: 'Retained' });
  return id;
}

function createLocalVolume(storageClassName: string, hostname: string, persistentVolumeReclaimPolicy = 'Retain') {
  const matchExpressions = [{ key: 'kubernetes.io/hostname', operator: 'In', values: [hostname] }];
  const spec = {
    ...{
      storageClassName,
      persistentVolumeReclaimPolicy,
      capacity: { storage: '2Gi' },
      accessModes: ['ReadWriteOnce'],
      hostPath: { path: '/unused' },
    },
    nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions }] } },
  };
  // No such provisioner runs, so a volume that is to be deleted stays Released.
  const metadata = { name: randomUUID(), annotations: { 'pv.kubernetes.io/provisioned-by': 'example.com/none' } };
  return plane.apply({ apiVersion: 'v1', kind: 'PersistentVolume', metadata, spec });
}

/** The claim of a deleted VM, on a volume of node-1. */
async function leaveClaim(name: string): Promise<string> {
  await createLocalVolume(name, 'node-1');
  await plane.createVm(name, { root: { storage: 'PersistentVolumeClaim', sizeGiB: 1, storageClassName: name } });
  const { podName = '' } = await plane.whenStatus(name, RUNNING);
  await plane.deleteVms(name);
  await whenListed(podName, { state: 'Retained', sizeMiB: 2048 });
  return podName;
}

/** The simulated node agents belong to no DaemonSet. */
async function drain(): Promise<void> {
  await expect.poll(() => findObject(plane.client, pods, HOLD)).toMatchObject({ status: { phase: 'Running' } });
  const flags = ['--force', '--delete-emptydir-data', `--pod-selector=!${names.NODE_AGENT_LABEL}`];
  await plane.kubectl('drain', 'node-1', ...flags);
}

async function tryEviction({ namespace, name }: typeof HOLD): Promise<number> {
  const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name } };
  return (await plane.stack.api('POST', `/api/v1/namespaces/${namespace}/pods/${name}/eviction`, eviction)).status;
}

beforeAll(async () => {
  plane = await startControlPlane({ nodes: 2, agents: { runCleanup } });
  await plane.kubectl('cordon', 'node-2');
  reporting = keepReporting();
});
afterEach(async () => {
  Object.assign(node, { isShortOfSpace: false, heldPod: '' });
  await plane.kubectl('uncordon', 'node-1');
  for (const kind of ['computenodes', 'pvc']) await plane.kubectl('delete', kind, '--all', '--all-namespaces');
  for (const each of [disks, otherDisks]) each.clear();
  await expect.poll(listDisks).toEqual([]);
  await expect.poll(async () => (await plane.client.list(pods, { labelSelector: names.HOLD_LABEL })).items).toEqual([]);
  await plane.kubectl('cordon', 'node-2');
});
afterAll(async () => {
  stopped.abort();
  await reporting;
  await plane?.stop();
  for (const each of [disks, otherDisks]) each.remove();
});

test('a deleted namespace leaves the disks of its VMs and its ComputeDisks, and a VM can take one', async () => {
  await plane.kubectl('create', 'namespace', 'team');
  const [id, kept] = await Promise.all([boot('db', 'team'), leave('team')]);
  await plane.kubectl('delete', 'namespace', 'team');
  for (const each of [id, kept]) await whenListed(each, { reason: 'NamespaceGone' });
  await plane.kubectl('create', 'namespace', 'team');
  await whenListed(id, { state: 'Retained' });
  expect(await plane.holdfast('get', 'disks', '-n', 'team')).toMatch(new RegExp(`^${id} +Retained .* 1 MiB `, 'm'));
  await plane.createVm('team/back', { ...from(id), deletionPolicy: 'Delete' });
  await plane.whenStatus('team/back', { phase: 'Running', placement: { diskId: id } });
  await plane.deleteVms('team/back');
  await whenNoCleanup();
  expect(disks.listDirectories()).toEqual([id, kept].sort());
});

const onClaim = (storageClassName: string) => ({
  root: { storage: 'PersistentVolumeClaim', sizeGiB: 1, storageClassName },
});
const policiesOf = async (storageClass: string) =>
  (await plane.client.list(persistentVolumes)).items
    .filter(({ spec }) => spec?.storageClassName === storageClass)
    .map(({ spec, status }) => `${status?.phase} ${spec?.persistentVolumeReclaimPolicy}`)
    .sort();

test('a VM that is created again gets its disk back, or the one that is chosen', async () => {
  const id = await boot('again');
  const { uuid, mac } = await plane.whenStatus('again', RUNNING);
  const back = { phase: 'Running', uuid, mac, placement: { diskId: id } };
  await plane.deleteVms('again');
  await plane.createVm('again');
  await plane.whenStatus('again', back);
  await plane.deleteVms('again');
  await plane.createVm('again', { image: { containerDisk: 'example/other:1' } });
  const conditions = expect.arrayContaining([expect.objectContaining({ type: 'NeedsAttention', status: 'True' })]);
  await plane.whenStatus('again', { reason: 'DiskChoiceNeeded', message: like(id), conditions });
  await plane.kubectl('annotate', 'computenode', 'again', `${names.ROOT_DISK_ANNOTATION}=${id}`);
  await plane.whenStatus('again', back);
  await plane.patchVm('again', { deletionPolicy: 'Delete' });
  await plane.deleteVms('again');
  expect(disks.listDirectories()).toEqual([]);
});

test("a deleted namespace's disks leave a drained node, and return to the VMs that are created again", async () => {
  await plane.kubectl('create', 'namespace', 'ci');
  await createLocalVolume('ci', 'node-1', 'Delete');
  await plane.createVm('ci/claimed', onClaim('ci'));
  const [id, { podName = '', uuid }] = await Promise.all([
    boot('runner', 'ci'),
    plane.whenStatus('ci/claimed', RUNNING),
  ]);
  await plane.kubectl('delete', 'namespace', 'ci');
  for (const each of [id, podName]) await whenListed(each, { state: 'Orphaned', reason: 'NamespaceGone' });
  await createLocalVolume('ci', 'node-2', 'Delete');
  await plane.kubectl('uncordon', 'node-2');
  await drain();
  expect([disks.list(), otherDisks.list()]).toMatchObject([[], [{ owner: { namespace: 'ci', name: 'runner' } }]]);
  await expect.poll(() => policiesOf('ci')).toEqual(['Bound Retain', 'Released Delete']);
  await plane.kubectl('create', 'namespace', 'ci');
  await expect.poll(() => plane.kubectl('get', 'pvc', '-n=ci', '-o=name')).toContain('persistentvolumeclaim/vm-');
  expect(await plane.kubectl('get', 'serviceaccounts', '-n=ci', '-o=name')).not.toContain('holdfast');
  await Promise.all([plane.createVm('ci/runner'), plane.createVm('ci/claimed', onClaim('ci'))]);
  await plane.whenStatus('ci/runner', { phase: 'Running', placement: { diskId: otherDisks.list()[0]!.id } });
  const { placement } = await plane.whenStatus('ci/claimed', { phase: 'Running', uuid, placement: { node: 'node-2' } });
  await plane.kubectl('delete', 'namespace', 'ci');
  await whenListed(placement!.claimName!, { reason: 'NamespaceGone' });
  await erase(placement!.claimName!, `--namespace=${names.SYSTEM_NAMESPACE}`);
  await expect.poll(() => policiesOf('ci')).toEqual(['Released Delete', 'Released Delete']);
});

test('with deletionPolicy: Delete, a volume goes with its namespace', async () => {
  await plane.kubectl('create', 'namespace', 'throwaway');
  await createLocalVolume('throwaway', 'node-1', 'Delete');
  await plane.createVm('throwaway/vm', { ...onClaim('throwaway'), deletionPolicy: 'Delete' });
  await plane.whenStatus('throwaway/vm', RUNNING);
  await plane.kubectl('delete', 'namespace', 'throwaway');
  await expect.poll(() => policiesOf('throwaway')).toEqual(['Released Delete']);
});

test('deletionPolicy: Delete erases the disk at once', async () => {
  await boot('erased', 'default', { deletionPolicy: 'Delete' });
  await plane.deleteVms('erased');
  expect(disks.listDirectories()).toEqual([]);
  await plane.whenEvent('erased', 'DiskDeleted');
});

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
  const lastUsers = async () => (await listDisks()).map(({ spec }) => [spec.lastUsedBy?.name, spec.nodeState]).sort();
  await expect.poll(lastUsers).toEqual([
    ['local', undefined],
    ['old', undefined],
  ]);
  expect(await plane.kubectl('get', 'pvc')).not.toContain(claim);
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
