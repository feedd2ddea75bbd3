/** Backups with simulated agents. The tests write the reports of the restic pods, and depend on their order. */
import { createHash } from 'node:crypto';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { backupPodName, stageVolumeClaimName } from '../../../core/compute-node/backup/names.ts';
import { POWER_REQUEST_ANNOTATION } from '../../../core/compute-node/names.ts';
import { SCHEDULE_LABEL } from '../../../core/restic/listed.ts';
import { BACKUP_LABEL } from '../../../core/restic/names.ts';
import { taskIdOf, taskSecretName } from '../../../core/restic/pod.ts';
import {
  type BackupTask,
  REPOSITORY_LABEL,
  REQUIRED_KEYS,
  RESTIC_REPORT_ANNOTATION,
  type ResticReport,
  SNAPSHOT_SOURCE_ANNOTATION,
  TASK_FILE,
} from '../../../core/restic/protocol.ts';
import { COMPUTE_API_VERSION } from '../../../crds/api.ts';
import { mergePatch } from '../../../kubernetes/patches.ts';
import { computeNodeBackups, computeNodes, pods, secrets } from '../../../kubernetes/resource-types.ts';
import { UNTIL_HUNG } from '../../support/hang-limit.ts';
import { readNotes } from '../../support/notes.ts';
import { createBackup, createVolume, SIZED, whenBackup, whenBackupHas } from './backup-fixture.ts';
import { type ControlPlane, historyText, startControlPlane } from './fixture.ts';
import { createClaim } from './restore-fixture.ts';
import { BEHAVIOR_LABEL } from './simulated-transfer.ts';

let plane: ControlPlane;
let listings: NodeJS.Timeout;

const OFFSITE = { repository: 'offsite' };
const RUNNING = { phase: 'Running' };
const USER_DATA = Buffer.from('#cloud-config with a token').toString('base64');
const PASSWORD = 'a-test-password';
const refOf = (name: string) => ({ namespace: 'default', name });
const idOf = (text: string) => createHash('sha256').update(text).digest('hex');

function reportOn(pod: string, content: ResticReport) {
  const annotations = { [RESTIC_REPORT_ANNOTATION]: JSON.stringify(content) };
  return plane.client.patch(pods, refOf(pod), mergePatch({}, { metadata: { annotations } }));
}

const report = (backup: string, content: ResticReport) => reportOn(backupPodName(backup), content);

async function answerListings() {
  const found = { added: [], unreadable: [], missing: [], forgotten: [], damaged: [] };
  const listing = { repositoryId: idOf('offsite'), total: 0, hasMore: false, ...found };
  for (const { metadata } of (await plane.client.list(pods, { labelSelector: `${REPOSITORY_LABEL},!${BACKUP_LABEL}` }))
    .items)
    await reportOn(metadata.name, { state: 'succeeded', listing });
}

/** Plays the pod until it has its source. */
async function connect(name: string) {
  await whenBackup(plane, name, { transfer: { stage: 'Starting' } });
  const pod = await report(name, { state: 'waiting', readerKey: 'key' });
  const { data } = await plane.client.get(secrets, refOf(taskSecretName(taskIdOf(pod) ?? '')));
  const task: BackupTask = JSON.parse(Buffer.from(data?.[TASK_FILE] ?? '', 'base64').toString());
  const readSource = async () =>
    JSON.parse((await plane.client.get(pods, pod.metadata)).metadata.annotations?.[SNAPSHOT_SOURCE_ANNOTATION] ?? '');
  return { task, source: await vi.waitFor(readSource, UNTIL_HUNG) };
}

function succeed({ id, record: { userData: _, ...record } }: BackupTask, names = ['root.qcow2']) {
  const files = names.map((name) => ({ name, virtualBytes: 2 ** 31 }));
  const full = { ...record, version: 1, attempt: id, takenAt: new Date().toISOString(), files };
  return report(record.backup, { state: 'succeeded', snapshot: { id: idOf(id), record: full } });
}

async function backUpAndDelete(vm: string, spec: object) {
  const backup = { metadata: refOf(`last-${vm}`), spec: { computeNode: vm, ...spec } };
  await plane.client.create(computeNodeBackups, {
    apiVersion: COMPUTE_API_VERSION,
    kind: 'ComputeNodeBackup',
    ...backup,
  });
  await plane.client.delete(computeNodes, refOf(vm));
}

const VMS = ['a', 'b', 'c', 'd', 'e'];

beforeAll(async () => {
  plane = await startControlPlane({ nodes: 3 });
  // A pod can go between the list and the patch.
  listings = setInterval(() => answerListings().catch(() => undefined), 500);
  await Promise.all(VMS.map((name) => plane.createVm(name, SIZED)));
});
afterAll(() => {
  clearInterval(listings);
  return plane?.stop();
});

test('a backup records the VM as it runs, frees it for the upload, and leaves nothing behind', async () => {
  const stringData = Object.fromEntries(REQUIRED_KEYS.map((key) => [key, PASSWORD]));
  await plane.apply({ apiVersion: 'v1', kind: 'Secret', metadata: { name: 'offsite' }, stringData });
  await plane.apply({ apiVersion: 'v1', kind: 'Secret', metadata: { name: 'setup' }, data: { script: USER_DATA } });
  await createVolume(plane, 'logs');
  const claim = { storageClassName: 'logs', accessModes: ['ReadWriteOnce'] };
  const resources = { requests: { storage: '3Gi' } };
  await plane.apply({
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: { name: 'logs' },
    spec: { ...claim, resources },
  });
  const dataDisks = [{ name: 'logs', claimName: 'logs' }];
  await plane.createVm('db', { ...SIZED, dataDisks, userDataSecretRef: { name: 'setup', key: 'script' } });
  const { address, uuid } = await plane.whenStatus('db', RUNNING);
  await plane.patchVm('db', { dataDisks: null });
  await plane.kubectl('delete', 'secret/setup');

  await createBackup(plane, 'monday', 'db', OFFSITE);
  await plane.kubectl('label', 'computenodebackup/monday', `${SCHEDULE_LABEL}=nightly`);
  await whenBackup(plane, 'monday', { reason: 'RepositoryNotFound' });
  const spec = { url: 's3:http://127.0.0.1:1/unused', secretName: 'offsite' };
  await plane.apply({
    apiVersion: COMPUTE_API_VERSION,
    kind: 'ComputeBackupRepository',
    metadata: { name: 'offsite' },
    spec,
  });
  await whenBackup(plane, 'monday', { reason: 'ClaimNotBound' });
  await expect
    .poll(async () => (await plane.get('pvc', stageVolumeClaimName('monday'))).spec)
    .toMatchObject({ storageClassName: 'monday', resources: { requests: { storage: '6Gi' } } });

  const { task, source } = await connect('monday');
  expect(source).toEqual({ address, details: 'for key' });
  const clusterUid = (await plane.get('namespace', 'kube-system')).metadata.uid;
  const vm = {
    uuid,
    clusterUid,
    lineage: [{ id: uuid }],
    hasUserData: true,
    claims: [{ ...claim, dataDisk: 'logs', sizeBytes: 3 * 2 ** 30 }],
  };
  expect(task).toMatchObject({
    repositoryId: idOf('offsite'),
    record: { schedule: 'nightly', userData: USER_DATA, vm },
  });
  expect(JSON.parse(task.record.vm.manifest).spec.dataDisks).toEqual(dataDisks);
  await report('monday', { state: 'running' });
  await expect.poll(async () => (await plane.findVm('db'))?.status?.activeCopy).toBeUndefined();
  await plane.client.delete(pods, (await plane.vmPods('db'))[0]!.metadata);
  const history = await plane.workflow('db').client.getHandle('computenodebackup/default/monday').fetchHistory();

  await succeed(task, ['root.qcow2', 'data-logs.qcow2']);
  const status = await whenBackup(plane, 'monday', { phase: 'Completed', pauseMs: 12, snapshot: { vm } });
  for (const secret of [USER_DATA, PASSWORD, btoa(PASSWORD)])
    expect(historyText([status, history])).not.toContain(secret);
  await expect.poll(async () => (await plane.get('computenodebackup', 'monday')).metadata.finalizers).toBeUndefined();
  await whenBackupHas(plane, 'monday', []);
  await expect
    .poll(() => readNotes(plane.workflow('db')))
    .toContain('Backup completed: `monday`, in repository `offsite`');
});

test('four backups run at once', async () => {
  for (const name of VMS) await plane.whenStatus(name, RUNNING);
  for (const name of VMS) await createBackup(plane, name, name, OFFSITE);
  for (const name of VMS.slice(0, 4)) await whenBackup(plane, name, { transfer: { stage: 'Starting' } });
  await whenBackup(plane, 'e', { reason: 'WaitingForTurn' });
  await plane.kubectl('delete', 'computenodebackups', ...VMS.slice(0, 4));
  await whenBackup(plane, 'e', { transfer: { stage: 'Starting' } });
  await plane.kubectl('delete', 'computenodebackup/e');
});

test('the deletion of a VM waits for a backup of either kind that was requested just before', async () => {
  await createVolume(plane, 'last');
  await backUpAndDelete('a', OFFSITE);
  await backUpAndDelete('b', { storageClassName: 'last' });
  const { task } = await connect('last-a');
  await plane.whenStatus('a', { reason: 'WaitingForBackup', message: expect.stringContaining('last-a') });
  await succeed(task);
  for (const name of ['a', 'b']) {
    await plane.whenGone(name);
    await whenBackup(plane, `last-${name}`, { phase: 'Completed' });
    await plane.whenEvent(name, 'DeletingDisk');
  }
});

test('the disk is kept if that backup fails', async () => {
  await plane.patchVm('c', { podLabels: { [BEHAVIOR_LABEL]: 'fail-snapshot' } });
  await backUpAndDelete('c', OFFSITE);
  await whenBackup(plane, 'last-c', { transfer: { stage: 'Starting' } });
  await report('last-c', { state: 'waiting', readerKey: 'key' });
  await whenBackup(plane, 'last-c', { phase: 'Failed', reason: 'ScratchFull' });
  await plane.whenGone('c');
  await plane.whenEvent('c', 'DiskRetained');
  expect(await plane.whenEvent('c', 'LastBackupFailed')).toMatchObject({ type: 'Warning' });
});

test('a migration avoids the node of a backup in a claim, and the backup warns if the VM goes there', async () => {
  await plane.deleteVms('db', 'e');
  const { placement } = await plane.whenStatus('d', RUNNING);
  // Of two empty nodes, a migration would otherwise take the first.
  const [first = '', second] = ['node-1', 'node-2', 'node-3'].filter((name) => name !== placement?.node);
  const matchExpressions = [{ key: 'kubernetes.io/hostname', operator: 'In', values: [first] }];
  await createVolume(plane, 'local', { nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions }] } } });
  await createBackup(plane, 'local', 'd');
  await whenBackup(plane, 'local', { node: first, conditions: [{ type: 'Ready', status: 'True' }] });
  await whenBackupHas(plane, 'local', ['PersistentVolumeClaim']);
  await plane.holdfast('vm', 'migrate', 'd', '--restart');
  await plane.whenStatus('d', { placement: { node: second }, migration: { phase: 'Completed' } });
  await plane.holdfast('vm', 'migrate', 'd', '--restart', `--node=${first}`);
  await whenBackup(plane, 'local', { conditions: [{ type: 'Ready' }, { type: 'SharesNode', status: 'True' }] });
  expect(await plane.whenEvent('local', 'SharesNode')).toMatchObject({ type: 'Warning' });
});

test('a backup fails for a disk that it would lack, until the VM excludes or has that disk', async () => {
  await Promise.all(['cache', 'late'].map((name) => createClaim(plane, name)));
  const [cache, late] = ['cache', 'late'].map((name) => ({ name, claimName: name }));
  const lacking = (name: string) => ({
    phase: 'Failed',
    reason: 'DiskNotIncluded',
    message: expect.stringContaining(`lack spec.dataDisks[${name}] in ${name} of`),
  });
  await plane.createVm('mixed', { ...SIZED, dataDisks: [cache] });
  await createBackup(plane, 'root-only', 'mixed');
  expect(await whenBackup(plane, 'root-only', lacking('cache'))).not.toHaveProperty('startedAt');
  const { metadata } = (await plane.vmPods('mixed'))[0]!;

  const excluded = { ...cache, excludeFromBackups: true };
  await plane.patchVm('mixed', { dataDisks: [excluded] });
  await createVolume(plane, 'root');
  await createBackup(plane, 'root', 'mixed');
  const skipped = { phase: 'Completed', reason: 'DataDisksSkipped', source: { skippedDataDisks: ['cache'] } };
  await whenBackup(plane, 'root', skipped);
  expect(await plane.vmPods('mixed')).toMatchObject([{ metadata: { uid: metadata.uid } }]);
  const { conditions } = await plane.whenStatus('mixed', RUNNING);
  expect(conditions?.map(({ type }) => type)).not.toContain('RestartRequired');

  await plane.patchVm('mixed', { dataDisks: [excluded, late] });
  await createBackup(plane, 'early', 'mixed', OFFSITE);
  await whenBackup(plane, 'early', lacking('late'));

  await plane.patchVm('mixed', { powerState: 'Stopped' });
  await plane.whenStatus('mixed', { phase: 'Stopped' });
  await createBackup(plane, 'whole', 'mixed', OFFSITE);
  const { task } = await connect('whole');
  expect(task.record.vm.claims).toMatchObject([{ dataDisk: 'late' }]);
  const request = (await plane.vmPods('mixed'))[0]!.metadata.annotations![POWER_REQUEST_ANNOTATION]!;
  expect(JSON.parse(request).snapshot.skippedDataDisks).toEqual(['cache']);
  await succeed(task, ['root.qcow2', 'data-late.qcow2']);
  await whenBackup(plane, 'whole', skipped);
});

test('a backup is not ready without its repository, and a snapshot needs one', async () => {
  await plane.kubectl('delete', 'computebackuprepository/offsite');
  await whenBackup(plane, 'monday', { phase: 'Unknown', reason: 'RepositoryNotFound' });
  await expect(createBackup(plane, 'listed', 'db', { snapshot: idOf('') })).rejects.toThrow('spec.repository');
});
