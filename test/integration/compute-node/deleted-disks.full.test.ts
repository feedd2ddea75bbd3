/** The disks that deleted VMs and namespaces leave, and the VMs that take them. */
import { expect, test } from 'vitest';
import * as names from '../../../core/compute-node/names.ts';
import { persistentVolumes } from '../../../kubernetes/resource-types.ts';
import {
  boot,
  createLocalVolume,
  disks,
  drain,
  erase,
  from,
  leave,
  like,
  otherDisks,
  plane,
  RUNNING,
  useKeptDisks,
  whenListed,
  whenNoCleanup,
} from './kept-disk-fixture.ts';

useKeptDisks();

const onClaim = (storageClassName: string) => ({
  root: { storage: 'PersistentVolumeClaim', sizeGiB: 1, storageClassName },
});
const policiesOf = async (storageClass: string) =>
  (await plane.client.list(persistentVolumes)).items
    .filter(({ spec }) => spec?.storageClassName === storageClass)
    .map(({ spec, status }) => `${status?.phase} ${spec?.persistentVolumeReclaimPolicy}`)
    .sort();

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
