/** `holdfast vm restore --in-place` and its undoing, as a user who cannot read nodes. The tests depend on their order. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import {
  NODE_REPORT_ANNOTATION,
  POWER_REQUEST_ANNOTATION,
  SYSTEM_NAMESPACE,
} from '../../../core/compute-node/names.ts';
import { mergePatch } from '../../../kubernetes/patches.ts';
import { computeNodes, pods } from '../../../kubernetes/resource-types.ts';
import { eventually } from '../../support/eventually.ts';
import { snapshotId } from '../../support/fixtures/repository-listings.ts';
import { NodeDisks } from '../../support/node-disks.ts';
import { createBackup, createVolume as createBackupVolume, whenBackup } from './backup-fixture.ts';
import { type ControlPlane, startControlPlane } from './fixture.ts';
import {
  addBackup,
  createClaim,
  createRepository,
  createUser,
  createVolume,
  having,
  readUserData,
  whenTask,
} from './restore-fixture.ts';

const RUNNING = { phase: 'Running' };
const AGENT = { namespace: SYSTEM_NAMESPACE, name: 'agent-node-1' };
/** The class `data` has only such volumes, so a replacement of that claim is bound only if it keeps the mode. */
const SHARED = { accessModes: ['ReadWriteMany'] };
const disks = new NodeDisks();
let plane: ControlPlane;
let userFlags: string[];
let before: Awaited<ReturnType<ControlPlane['whenStatus']>>;

const vm = (line: string) => plane.tryHoldfast('vm', ...line.split(' '), ...userFlags);
const listClaims = () => plane.kubectl('get', 'pvc', '--output=name');
const claimsOf = ({ placement }: typeof before) => placement!.machine!.dataDisks!.map(({ claimName }) => claimName);
const whenOnFirstDisks = (more: object = {}) =>
  plane.whenStatus('db', {
    ...RUNNING,
    placement: { ...before.placement, placedAt: expect.any(String) },
    uuid: before.uuid,
    mac: before.mac,
    ...more,
  });

async function reportDisks() {
  const { metadata } = await plane.client.get(pods, AGENT);
  const report = { ...JSON.parse(metadata.annotations![NODE_REPORT_ANNOTATION]!), disks: disks.list() };
  const annotations = { [NODE_REPORT_ANNOTATION]: JSON.stringify(report) };
  await plane.client.patch(pods, AGENT, mergePatch({}, { metadata: { annotations } }));
}

/** Returns once the restic pod has its task. */
async function beginRestore(backup: string, name = 'db') {
  await createVolume(plane, 'data', SHARED);
  const result = vm(`restore ${backup} --in-place`);
  await Promise.race([
    plane.whenStatus(name, { recovery: { phase: 'Placed', backup }, restore: { backup } }),
    result.then(({ stderr }) => expect(stderr).toBe('')),
  ]);
  const restic = await whenTask(plane, name);
  const status = await plane.whenStatus(name, {});
  const { instanceId } = status.placement!;
  disks.add(instanceId, { namespace: 'default', name });
  return { ...restic, result, status, instanceId };
}

beforeAll(async () => {
  plane = await startControlPlane({ nodes: 2, agents: { runCleanup: (pod) => disks.run(pod) === undefined } });
  userFlags = await createUser(plane);
  await plane.kubectl('create', 'secret', 'generic', 'setup', '--from-literal=userdata=hello');
  await Promise.all([createRepository(plane), createClaim(plane, 'data', SHARED), createClaim(plane, 'logs')]);
  await plane.createVm('db', {
    placement: { nodeName: 'node-1' },
    dataDisks: ['data', 'logs'].map((name) => ({ name, claimName: name })),
    recoveryPolicy: 'Manual',
    userDataSecretRef: { name: 'setup' },
  });
  before = await plane.whenStatus('db', RUNNING);
  disks.add(before.placement!.instanceId, { namespace: 'default', name: 'db' });
  await plane.kubectl('delete', 'secret', 'setup');
  const manifest = JSON.stringify({ spec: (await plane.findVm('db'))!.spec });
  for (const day of [1, 2, 3])
    await addBackup(plane, day, ['data'], { uuid: before.uuid, hasUserData: true, manifest });
  await addBackup(plane, 4, [], { uuid: 'of-an-earlier-db' });
  await reportDisks();
});
afterAll(async () => {
  await plane?.stop();
  disks.remove();
});

test('what cannot work is refused while the guest runs on', async () => {
  const [pod] = await plane.vmPods('db');
  expect((await plane.tryHoldfast('vm', 'restore', 'db-1')).stderr).toContain('add --in-place');
  expect((await vm('restore db-4 --in-place')).stderr).toContain('db-4 is of another VM');
  expect((await vm('undo-restore db')).stderr).toContain('no restore in place to undo');
  expect((await vm('restore db-1 --in-place --name other')).code).toBe(2);
  await expect(plane.workflow('db').executeUpdate('restore', { args: [{}] })).rejects.toMatchObject({
    cause: { message: expect.stringContaining('backup must be') },
  });
  await plane.kubectl('create', 'quota', 'claims', '--hard=persistentvolumeclaims=2');
  await plane.kubectl(
    'wait',
    'quota/claims',
    '--for=jsonpath={.status.used.persistentvolumeclaims}=2',
    '--timeout=10m',
  );
  expect((await vm('restore db-1 --in-place')).stderr).toMatch(/second claim beside data.*exceeded quota/);
  await plane.kubectl('delete', 'quota/claims');
  expect(await plane.vmPods('db')).toMatchObject([{ metadata: { uid: pod!.metadata.uid } }]);
});

test('the disks last through damaged backups, and the VM returns to them once no drain waits for it', async () => {
  const first = await beginRestore('db-3');
  expect(first.task).toMatchObject({ snapshot: snapshotId(3), root: true, dataDisks: [{ name: 'data' }] });
  expect(JSON.stringify(first.pod.spec.volumes)).not.toMatch(`${before.placement!.instanceId}|"claimName":"data"`);
  await expect(plane.kubectl('delete', 'pvc', 'data', '--dry-run=server')).rejects.toThrow('denied');
  await first.report({ state: 'failed', reason: 'Damaged', message: 'A checksum is wrong' });
  expect(await first.result).toMatchObject({ code: 1, stderr: expect.stringContaining('vm undo-restore db') });

  const second = await beginRestore('db-2');
  await expect.poll(listClaims).not.toContain(claimsOf(first.status)[0]);
  await plane.kubectl('cordon', 'node-1');
  await expect.poll(() => plane.get('node', 'node-1')).toMatchObject({ spec: { taints: [{ effect: 'NoSchedule' }] } });
  expect((await vm('undo-restore db')).stderr).toContain('is cordoned');
  await plane.kubectl('uncordon', 'node-1');
  await expect.poll(() => vm('undo-restore db')).toMatchObject({ code: 0 });
  expect((await second.result).stderr).toContain('a later request replaced this one');
  const { recovery, restore } = await whenOnFirstDisks({ bootCount: 2 });
  expect([recovery?.earlier, restore]).toEqual([undefined, undefined]);
  await expect.poll(listClaims).not.toContain('vm-db');
  expect(disks.list()).toMatchObject([{ id: before.placement!.instanceId }]);
  expect(await readUserData(plane, 'db')).toBe('hello');
});

test('a restore keeps the name, identity and spec, and can be undone after the guest has run', async () => {
  const { spec } = (await plane.findVm('db'))!;
  const { report, result, status, instanceId } = await beginRestore('db-1');
  await report({ state: 'succeeded' });
  const { code, stdout, stderr } = await result;
  expect(stdout, stderr).toContain('computenode/db restored from db-1, and is Running');
  expect(stderr).toMatch(/kept their data.*in logs.*instead of data/s);
  expect(code).toBe(0);
  const { uuid, mac } = before;
  await plane.whenStatus('db', { ...RUNNING, uuid, mac, bootCount: 3, recovery: { earlier: { isReleased: true } } });
  expect((await plane.findVm('db'))!.spec).toEqual(spec);
  expect(await readUserData(plane, 'db')).toBe('hello');
  expect(disks.find(before.placement!.instanceId)).toBeDefined();
  expect(await plane.whenEvent('db', 'EarlierDisksKept')).toMatchObject({
    message: expect.stringMatching(/PersistentVolumeClaim data\. To return to them/),
  });
  await reportDisks();

  expect(await vm('undo-restore db')).toMatchObject({ code: 0 });
  await whenOnFirstDisks({ bootCount: 4 });
  await expect.poll(() => plane.get('computedisk', instanceId)).toMatchObject({ spec: { state: 'Retained' } });
  await reportDisks();
  await expect.poll(async () => JSON.stringify(await plane.get('pvc', claimsOf(status)[0]!))).not.toContain('aliases');
  expect((await vm('undo-restore db')).stderr).toContain('no restore in place to undo');
});

test('a claim that Git has created again does not pass for the earlier disk', async () => {
  const { report, result } = await beginRestore('db-1');
  await report({ state: 'succeeded' });
  expect(await result).toMatchObject({ code: 0 });
  await plane.whenStatus('db', {
    recovery: { earlier: { isReleased: true } },
    ...having('ClaimReplaced', 'instead of data'),
  });
  await reportDisks();
  await expect.poll(() => plane.kubectl('delete', 'pvc', 'data')).toContain('deleted');
  await expect
    .poll(async () => (await vm('undo-restore db --no-wait')).stderr)
    .toContain('PersistentVolumeClaim data was deleted');
  await createClaim(plane, 'data');
  await expect.poll(async () => (await vm('undo-restore db --no-wait')).stderr).toContain('deleted and created again');
  await plane.whenStatus('db', { ...RUNNING, recovery: { cause: 'Restore' } });
});

test('a backup in a claim replaces a root claim, and the first one comes back', async () => {
  await Promise.all([
    createBackupVolume(plane, 'monday'),
    createBackupVolume(plane, 'roots'),
    createVolume(plane, 'roots'),
  ]);
  await plane.createVm('files', { root: { storage: 'PersistentVolumeClaim', sizeGiB: 1, storageClassName: 'roots' } });
  const { placement } = await plane.whenStatus('files', RUNNING);
  await createBackup(plane, 'monday', 'files');
  await whenBackup(plane, 'monday', { phase: 'Completed' });
  const { code, stdout, stderr } = await vm('restore monday --in-place');
  expect(stdout, stderr).toContain('computenode/files restored from monday, and is Running');
  expect(code).toBe(0);
  const restored = await plane.whenStatus('files', { bootCount: 2, recovery: { earlier: { isReleased: true } } });
  expect(await plane.get('pvc', restored.podName!)).toMatchObject({ spec: { storageClassName: 'roots' } });
  expect(await vm('undo-restore files')).toMatchObject({ code: 0 });
  await plane.whenStatus('files', { ...RUNNING, bootCount: 3, placement: { instanceId: placement!.instanceId } });
});

test('a deletion during a restore applies its policy to the disk that has the data, and a stopped VM stays stopped', async () => {
  await plane.createVm('web', { placement: { nodeName: 'node-1' } });
  const { uuid, placement } = await plane.whenStatus('web', RUNNING);
  disks.add(placement!.instanceId, { namespace: 'default', name: 'web' });
  await addBackup(plane, 5, [], { name: 'web', uuid });
  await plane.workflow('web').signal('stop');
  await plane.whenStatus('web', { phase: 'Stopped' });
  const first = await beginRestore('db-5', 'web');
  await first.report({ state: 'succeeded' });
  expect((await first.result).stdout).toContain('and is Stopped');

  const second = await beginRestore('db-5', 'web');
  await plane.client.delete(computeNodes, { namespace: 'default', name: 'web' });
  await plane.whenGone('web');
  expect(disks.find(second.instanceId)).toBeUndefined();
  expect(disks.find(first.instanceId)).toBeDefined();
  expect(await plane.whenEvent('web', 'DiskRetained')).toMatchObject({
    message: expect.stringContaining(first.instanceId),
  });
});

test('no guest boots before its excluded data disk is carried over, in a restore and in its undo', async () => {
  const dataDisks = [
    { name: 'saved', sizeGiB: 1 },
    { name: 'cache', sizeGiB: 1, excludeFromBackups: true },
  ];
  await plane.createVm('nas', { placement: { nodeName: 'node-1' }, dataDisks });
  const { uuid, placement } = await plane.whenStatus('nas', RUNNING);
  const owner = { namespace: 'default', name: 'nas' };
  disks.add(placement!.instanceId, owner);
  await reportDisks();
  await addBackup(plane, 6, ['saved'], { name: 'nas', uuid, dataDiskFiles: ['saved'] });
  const carry = async (bootCount: number) => {
    const { podName } = await plane.whenStatus('nas', { reason: 'CopyingDataDisks', bootCount });
    const pod = await eventually('the pod runs', () => plane.client.get(pods, { ...owner, name: `carry-${podName}` }), {
      until: ({ status }) => status?.phase === 'Running',
    });
    expect(pod.spec.containers[0]?.args).toEqual(['carry', expect.any(String), 'cache']);
    expect((await plane.vmPods('nas'))[0]?.metadata.annotations).not.toHaveProperty([POWER_REQUEST_ANNOTATION]);
    const patch = mergePatch({}, { status: { phase: 'Succeeded' } });
    await plane.client.patch(pods, pod.metadata, patch, { subresource: 'status' });
  };
  const restoring = beginRestore('db-6', 'nas');
  await carry(1);
  const { task, report, result } = await restoring;
  expect(task).toMatchObject({ root: true, dataDisks: [], dataFiles: ['saved'] });
  await report({ state: 'succeeded' });
  expect(await result).toMatchObject({ code: 0 });
  const undone = vm('undo-restore nas');
  await carry(2);
  expect(await undone).toMatchObject({ code: 0 });
  await plane.whenStatus('nas', { ...RUNNING, placement: { instanceId: placement!.instanceId } });
});
