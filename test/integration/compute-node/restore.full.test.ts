/** `spec.image.backup` with a backup in a repository, with simulated agents. */
import { createCipheriv, randomBytes } from 'node:crypto';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { deliveredSequence } from '../../../core/compute-node/observation.ts';
import { targetNodeOf } from '../../../core/compute-node/pod/node-affinity.ts';
import { RESTORE_OF_ANNOTATION, RESTORED_ANNOTATION } from '../../../core/restic/listed.ts';
import { snapshotId } from '../../support/fixtures/repository-listings.ts';
import { whenBackup } from './backup-fixture.ts';
import { type ControlPlane, historyText, startControlPlane } from './fixture.ts';
import {
  addBackup,
  createClaim,
  createRepository,
  having,
  listRestorePods,
  readUserData,
  whenTask,
} from './restore-fixture.ts';

let plane: ControlPlane;
beforeAll(async () => {
  plane = await startControlPlane({ nodes: 2 });
  await createRepository(plane);
});
afterAll(() => plane?.stop());

const expectNoRequest = async (name: string) =>
  expect((await plane.vmPods(name)).map(deliveredSequence)).toEqual([undefined]);
const disks = (...names: string[]) => names.map((name) => ({ name, claimName: name }));

test('a VM boots only after its restore, and says which disks are not from the backup', async () => {
  const annotations = { [RESTORE_OF_ANNOTATION]: snapshotId(1) };
  await Promise.all([
    createClaim(plane, 'files'),
    createClaim(plane, 'cache'),
    createClaim(plane, 'fresh', { volumeMode: 'Block', annotations }),
    // Git has put the annotation back after an earlier restore.
    createClaim(plane, 'used', { volumeMode: 'Block', annotations: { ...annotations, [RESTORED_ANNOTATION]: 'true' } }),
  ]);
  await plane.createVm('copy', { image: { backup: 'db-1' }, dataDisks: disks('files', 'fresh', 'used', 'cache') });
  await plane.whenStatus('copy', { phase: 'Pending', reason: 'BackupNotFound' });
  await addBackup(plane, 1, ['files', 'fresh', 'used', 'logs']);
  const { task, pod, report } = await whenTask(plane, 'copy');
  expect(task).toMatchObject({
    snapshot: snapshotId(1),
    uuid: 'db-uuid',
    root: true,
    dataDisks: [{ name: 'files' }, { name: 'fresh' }],
  });
  expect(JSON.stringify(pod.spec.volumes)).not.toContain('"used"');
  await report({ state: 'running', progress: { diskBytes: 1, diskTotalBytes: 4 } });
  await plane.whenStatus('copy', {
    phase: 'Provisioning',
    message: expect.stringContaining('25%'),
    bootCount: 0,
    placement: { node: targetNodeOf(pod) },
  });
  await expectNoRequest('copy');
  await plane.workflow('copy').terminate();
  await report({ state: 'succeeded', kept: ['data-files.qcow2'] });
  await plane.whenStatus('copy', {
    phase: 'Running',
    ...having('PartlyRestored', 'in files.*in used.*not in .*in cache.*data-logs'),
  });
  expect((await plane.get('pvc', 'fresh')).metadata.annotations[RESTORED_ANNOTATION]).toBe('true');
  expect(await listRestorePods(plane, 'copy')).toEqual([]);
  expect(await plane.whenEvent('copy', 'PartlyRestored')).toMatchObject({ type: 'Warning' });
  expect(await plane.whenEvent('copy', 'Restored')).toMatchObject({
    message: expect.stringMatching(/default\/db .*2025-01-01/),
  });
});

test('a failure is retried, and damage marks the backup and never boots', async () => {
  await addBackup(plane, 2);
  await plane.createVm('broken', { image: { backup: 'db-2' } });
  await (await whenTask(plane, 'broken')).report({ state: 'failed', reason: 'Stalled', message: 'No progress' });
  expect(await plane.whenEvent('broken', 'RestoreFailed')).toMatchObject({ type: 'Warning' });
  await (await whenTask(plane, 'broken')).report({
    state: 'failed',
    reason: 'Damaged',
    message: 'A checksum is wrong',
  });
  await whenBackup(plane, 'db-2', { snapshot: { problem: 'Damaged' } });
  await plane.whenStatus('broken', { phase: 'Failed', reason: 'Damaged', bootCount: 0 });
  await expectNoRequest('broken');
});

test('a stopped VM gets its disks and its missing user data, which no status or history holds', async () => {
  await addBackup(plane, 3, [], { hasUserData: true });
  await plane.createVm('db', { image: { backup: 'db-3' }, powerState: 'Stopped', userDataSecretRef: { name: 'gone' } });
  const { task, report } = await whenTask(plane, 'db');
  const nonce = randomBytes(12);
  const cipher = createCipheriv('aes-256-gcm', Buffer.from(task.key, 'base64'), nonce);
  const text = Buffer.concat([cipher.update('private-text'), cipher.final()]);
  await report({
    state: 'succeeded',
    sealedUserData: Buffer.concat([nonce, cipher.getAuthTag(), text]).toString('base64'),
  });
  await (await whenTask(plane, 'db')).report({ state: 'succeeded' });
  const status = await plane.whenStatus('db', { phase: 'Stopped', bootCount: 0 });
  expect(await readUserData(plane, 'db')).toBe('private-text');
  const visible = historyText([status, await plane.workflow('db').fetchHistory()]);
  for (const secret of [task.key, 'private-text', btoa('private-text')]) expect(visible).not.toContain(secret);
});

test('a restore follows a change of dataDisks, and ends with its VM', async () => {
  await Promise.all([
    addBackup(plane, 4, ['one', 'two']),
    ...['one', 'two', 'larger'].map((name) => createClaim(plane, name)),
  ]);
  await plane.createVm('edited', { image: { backup: 'db-4' }, dataDisks: disks('one', 'two') });
  const first = await whenTask(plane, 'edited');
  await plane.patchVm('edited', { dataDisks: [...disks('one'), { name: 'two', claimName: 'larger' }] });
  await first.whenEnded();
  expect(JSON.stringify((await whenTask(plane, 'edited')).pod.spec.volumes)).toContain('"larger"');
  await plane.deleteVms('edited');
  expect(await listRestorePods(plane, 'edited')).toEqual([]);
});

test('a block claim without an annotation holds the restore until the user has chosen', async () => {
  const names = ['empty', 'full'];
  await Promise.all([
    addBackup(plane, 5, names),
    ...names.map((name) => createClaim(plane, name, { volumeMode: 'Block' })),
  ]);
  await plane.createVm('own', { image: { backup: 'db-5' }, dataDisks: disks(...names) });
  for (const [choice, name] of names.entries()) {
    const { message } = await plane.whenStatus('own', {
      reason: 'BlockVolumeUndecided',
      message: expect.stringContaining(`pvc ${name}`),
    });
    await expectNoRequest('own');
    await plane.kubectl(...message!.match(/annotate [^"]+/g)![choice]!.split(' '));
  }
  expect((await whenTask(plane, 'own')).task.dataDisks).toMatchObject([{ name: 'empty' }]);
});

test('a restored VM that has never booted warns of the removal of its node, and leaves it', async () => {
  await addBackup(plane, 9, []);
  await plane.createVm('cold', { image: { backup: 'db-9' }, powerState: 'Stopped', placement: { nodeName: 'node-1' } });
  await (await whenTask(plane, 'cold')).report({ state: 'succeeded' });
  await plane.whenStatus('cold', { phase: 'Stopped' });
  await plane.kubectl('taint', 'node', 'node-1', 'karpenter.sh/disrupted:NoSchedule');
  await plane.whenStatus('cold', having('DiskAtRisk', 'spec.placement.nodeName'));
  await plane.patchVm('cold', { placement: null });
  await plane.whenStatus('cold', {
    phase: 'Stopped',
    bootCount: 0,
    placement: { node: 'node-2' },
    migration: { phase: 'Completed' },
  });
});
