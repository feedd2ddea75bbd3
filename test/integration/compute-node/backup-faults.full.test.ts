/** What backups say about a missing StorageClass and a dead node, and how their pods get an identity. The agents are simulated. */

import { afterAll, beforeAll, expect, test } from 'vitest';
import { PROTOCOL } from '../../../core/compute-node/agent-protocol.ts';
import { backupPodName } from '../../../core/compute-node/backup/names.ts';
import { NODE_REPORT_ANNOTATION, SYSTEM_NAMESPACE } from '../../../core/compute-node/names.ts';
import { RESTIC_ACCOUNT } from '../../../core/restic/names.ts';
import { taskIdOf, taskSecretName } from '../../../core/restic/pod.ts';
import {
  REPOSITORY_LABEL,
  REQUIRED_KEYS,
  RESTIC_REPORT_ANNOTATION,
  type ResticReport,
  SNAPSHOT_SOURCE_ANNOTATION,
  TASK_FILE,
} from '../../../core/restic/protocol.ts';
import { mergePatch } from '../../../kubernetes/patches.ts';
import { computeBackupRepositories, pods, secrets } from '../../../kubernetes/resource-types.ts';
import { eventually } from '../../support/eventually.ts';
import { offsite } from '../../support/fixtures/backup-schedules.ts';
import { createBackup, createVolume, SIZED, whenBackup } from './backup-fixture.ts';
import { type ControlPlane, startControlPlane } from './fixture.ts';

let plane: ControlPlane;

const OFFSITE = { repository: 'offsite' };
const NODES = ['node-1', 'node-2', 'node-3'];
const refOf = (name: string) => ({ namespace: 'default', name });
const containing = (text: string) => expect.stringContaining(text);
const readRepository = async () => (await plane.client.get(computeBackupRepositories, refOf('offsite'))).status;
const stopNode = (node: string) => plane.kubectl('annotate', 'node', node, 'holdfast.dev/kwok-node-ready=false');

function report(pod: string, content: ResticReport) {
  const annotations = { [RESTIC_REPORT_ANNOTATION]: JSON.stringify(content) };
  return plane.client.patch(pods, refOf(pod), mergePatch({}, { metadata: { annotations } }));
}

async function changeNodeReports(change: object) {
  for (const node of NODES) {
    const { metadata } = await plane.client.get(pods, { namespace: SYSTEM_NAMESPACE, name: `agent-${node}` });
    const json = JSON.stringify({ ...JSON.parse(metadata.annotations![NODE_REPORT_ANNOTATION]!), ...change });
    const annotations = { [NODE_REPORT_ANNOTATION]: json };
    await plane.client.patch(pods, metadata, mergePatch({}, { metadata: { annotations } }));
  }
}

/** Plays a pod on `node` until it reads the disks of `db`. */
async function startStaging(name: string, node: string) {
  const matchExpressions = [{ key: 'kubernetes.io/hostname', operator: 'In', values: [node] }];
  await createVolume(plane, name, { nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions }] } } });
  await createBackup(plane, name, 'db', OFFSITE);
  await whenBackup(plane, name, { transfer: { stage: 'Starting' } });
  await expect.poll(() => plane.get('pod', backupPodName(name))).toMatchObject({ spec: { nodeName: node } });
  await report(backupPodName(name), { state: 'staging', readerKey: 'key' });
  await whenBackup(plane, name, { phase: 'Copying' });
}

beforeAll(async () => {
  plane = await startControlPlane({ nodes: NODES.length });
  await plane.createVm('db', { ...SIZED, placement: { nodeName: 'node-1' } });
  await plane.whenStatus('db', { phase: 'Running' });
});
afterAll(() => plane?.stop());

test('no restic pod runs on an outdated node, and one with a workload identity gets no keys', async () => {
  const stringData = Object.fromEntries(REQUIRED_KEYS.map((key) => [key, 'unused']));
  await plane.apply({ apiVersion: 'v1', kind: 'Secret', metadata: { name: 'offsite' }, stringData });
  await changeNodeReports({ protocol: undefined });
  await plane.apply({ ...offsite(), spec: { ...offsite().spec, workloadIdentity: true } });
  await expect
    .poll(readRepository)
    .toMatchObject({ reason: 'NodeAgentNotReady', message: containing('Holdfast 0.9 or later') });
  await changeNodeReports({ protocol: PROTOCOL });
  await expect.poll(readRepository).toMatchObject({ task: { stage: 'Running' } });
  const pod = await eventually(
    'the repository is being listed',
    async () => (await plane.client.list(pods, { labelSelector: REPOSITORY_LABEL })).items[0],
  );
  expect(pod.spec).toMatchObject({ serviceAccountName: RESTIC_ACCOUNT });
  const { data = {} } = await plane.client.get(secrets, refOf(taskSecretName(taskIdOf(pod)!)));
  expect(Object.keys(data)).toEqual(['RESTIC_PASSWORD', TASK_FILE]);
  expect(JSON.parse(atob(data[TASK_FILE]!))).toMatchObject({ workloadIdentity: true });
  const account = `--as=system:serviceaccount:default:${RESTIC_ACCOUNT}`;
  expect(await plane.kubectl('auth', 'can-i', 'patch', 'pods', account)).toContain('yes');
  const nothing = { added: [], unreadable: [], missing: [], forgotten: [] };
  const listing = { repositoryId: 'b'.repeat(64), total: 0, hasMore: false, ...nothing };
  await report(pod.metadata.name, { state: 'succeeded', listing });
  await plane.waitFor('computebackuprepository/offsite', 'Ready');
});

test.each([
  ['in a repository', OFFSITE],
  ['in a claim', {}],
])('a backup %s names a StorageClass that does not exist', async (_, spec) => {
  await createBackup(plane, 'typo', 'db', { ...spec, storageClassName: 'fsat' });
  const message = containing('spec.storageClassName: StorageClass fsat does not exist');
  await whenBackup(plane, 'typo', { reason: 'ClaimNotBound', message });
  await plane.kubectl('delete', 'computenodebackup/typo');
  await expect.poll(async () => (await plane.get('pvc')).items).toEqual([]);
});

test('a VM names a StorageClass for as long as it does not exist', async () => {
  await plane.createVm('web', { root: { storage: 'PersistentVolumeClaim', sizeGiB: 2, storageClassName: 'late' } });
  const message = containing('spec.root.storageClassName: StorageClass late does not exist');
  await plane.whenStatus('web', { reason: 'Unschedulable', message });
  const provisioner = 'kubernetes.io/no-provisioner';
  await plane.apply({ apiVersion: 'storage.k8s.io/v1', kind: 'StorageClass', metadata: { name: 'late' }, provisioner });
  await plane.whenStatus('web', { reason: 'Unschedulable', message: containing('unbound immediate') });
  await plane.deleteVms('web');
});

test('the stage of a deleted backup outlives its pod until another pod has erased it', async () => {
  await startStaging('sunday', 'node-2');
  await expect
    .poll(async () => (await plane.get('pod', backupPodName('sunday'))).metadata.annotations)
    .toHaveProperty([SNAPSHOT_SOURCE_ANNOTATION]);
  await plane.kubectl('delete', 'computenodebackup/sunday');
  await expect.poll(async () => (await plane.get('pvc')).items).toEqual([]);
  await expect.poll(() => plane.kubectl('get', 'events')).toContain('pod/claim-erase-');
  expect(await plane.kubectl('get', 'events')).not.toContain('VolumeNotErased');
  await expect
    .poll(() => plane.holdfast('audit', '-o', 'json'))
    .toMatch(/Erased temporary data of VM `db` in claim `backup-sunday-\w+-stage`/);
});

test("a backup names the restic pod's node if that dies", async () => {
  await startStaging('monday', 'node-2');
  await stopNode('node-2');
  const message = containing('on node node-2, which is not ready');
  await whenBackup(plane, 'monday', { reason: 'Restarting', restarts: { reason: 'NodeUnreachable', message } });
});

test("a backup names the VM's node, although its pod notices the loss first", async () => {
  await startStaging('tuesday', 'node-3');
  await report(backupPodName('tuesday'), { state: 'failed', reason: 'SnapshotBroken', message: 'Connection reset' });
  await whenBackup(plane, 'tuesday', { reason: 'SnapshotBroken' });
  await stopNode('node-1');
  const message = containing('Node node-1, which runs ComputeNode db, is not ready');
  await whenBackup(plane, 'tuesday', { reason: 'Restarting', restarts: { reason: 'NodeUnreachable', message } });
});
