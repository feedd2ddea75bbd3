/** A repository whose only VM node is tainted and in a member cluster. The tests write the pods' reports, and depend on their order. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { taskPodName, VERIFY_ANNOTATION } from '../../../core/backups/repository/names.ts';
import { FAIL_ACTION } from '../../../core/restic/event-actions.ts';
import { FORGET_ANNOTATION, SCHEDULE_LABEL } from '../../../core/restic/listed.ts';
import { RESTIC_ACCOUNT } from '../../../core/restic/names.ts';
import { taskSecretName } from '../../../core/restic/pod.ts';
import {
  type Listing,
  type ListTask,
  REPOSITORY_LABEL,
  RESTIC_REPORT_ANNOTATION,
  TASK_FILE,
} from '../../../core/restic/protocol.ts';
import { COMPUTE_API_VERSION } from '../../../crds/api.ts';
import { mergePatch } from '../../../kubernetes/patches.ts';
import { computeBackupRepositories, computeNodeBackups, pods, secrets } from '../../../kubernetes/resource-types.ts';
import { listedSnapshot, listingOf, snapshotId } from '../../support/fixtures/repository-listings.ts';
import { whenBackup } from './backup-fixture.ts';
import { type ControlPlane, startControlPlane, startVmCluster, type VmCluster } from './fixture.ts';

let east: ControlPlane;
let west: VmCluster;

const namespace = 'default';
const REPOSITORY = 'computebackuprepository/offsite';
const SNAPSHOTS = [
  listedSnapshot(1, { schedule: 'nightly' }),
  listedSnapshot(2, { schedule: 'nightly' }),
  listedSnapshot(3),
];

const apply = (kind: string, name: string, spec: object) =>
  east.apply({ apiVersion: COMPUTE_API_VERSION, kind, metadata: { name }, spec });
const readStatus = async () =>
  (await east.client.get(computeBackupRepositories, { namespace, name: 'offsite' })).status;
const listBackups = async () => (await east.client.list(computeNodeBackups)).items.map(({ metadata }) => metadata.name);
const podOf = ({ id }: { id: string }) => ({ namespace, name: taskPodName('offsite', id) });

/** Waits until a task of this kind has a running pod, and returns what that was told. */
async function whenTask(kind: string): Promise<ListTask> {
  await expect.poll(readStatus).toMatchObject({ task: { kind, stage: 'Running' } });
  const task = (await readStatus())!.task!;
  await expect.poll(() => west.client.get(pods, podOf(task))).toMatchObject({ status: { phase: 'Running' } });
  const { data } = await west.client.get(secrets, { namespace, name: taskSecretName(task.id) });
  return JSON.parse(atob(data![TASK_FILE]!));
}

async function succeed(task: ListTask, days: number[], overrides: Partial<Listing> = {}) {
  const listing = listingOf(
    task,
    days.map((day) => SNAPSHOTS[day - 1]!),
    overrides,
  );
  const annotations = { [RESTIC_REPORT_ANNOTATION]: JSON.stringify({ state: 'succeeded', listing }) };
  await west.client.patch(pods, podOf(task), mergePatch({}, { metadata: { annotations } }));
  await expect.poll(async () => (await readStatus())?.task?.id).not.toBe(task.id);
}

async function askToVerify(value: string) {
  await east.kubectl('annotate', '--overwrite', REPOSITORY, `${VERIFY_ANNOTATION}=${value}`);
  return whenTask('Verify');
}

beforeAll(async () => {
  [east, west] = await Promise.all([startControlPlane(), startVmCluster(1)]);
  await east.kubectl('cordon', 'node-1');
  await west.kubectl('taint', 'node', 'node-1', 'vms=only:NoSchedule');
  const stringData = { kubeconfig: JSON.stringify(await west.memberKubeconfig()) };
  await east.apply({ apiVersion: 'v1', kind: 'Secret', metadata: { name: 'west' }, stringData });
  const kubeconfigSecretRef = { namespace, name: 'west', key: 'kubeconfig' };
  await apply('ComputeCluster', 'west', { availabilityZone: 'az1', kubeconfigSecretRef });
});
afterAll(() => Promise.all([east?.stop(), west?.stop()]));

test('it waits for its Secret, and lists all pages although its workflow is terminated', async () => {
  await apply('ComputeNodeBackup', 'db-2', { computeNode: 'db', repository: 'offsite' });
  await apply('ComputeNodeBackup', 'db-3', { computeNode: 'other' });
  await apply('ComputeBackupRepository', 'offsite', { url: 's3:https://s3.example.com/vms', secretName: 'offsite' });
  await expect.poll(readStatus).toMatchObject({ phase: 'Failed', message: expect.stringContaining('spec.secretName') });
  expect(await east.whenEvent('offsite', 'SecretNotFound')).toMatchObject({ type: 'Warning', action: FAIL_ACTION });

  const stringData = { RESTIC_PASSWORD: 'password', AWS_ACCESS_KEY_ID: 'id', AWS_SECRET_ACCESS_KEY: 'key' };
  await east.apply({ apiVersion: 'v1', kind: 'Secret', metadata: { name: 'offsite' }, stringData });
  const first = await whenTask('List');
  await east.exec('temporal', ['workflow', 'terminate', '--workflow-id', 'computebackuprepository/default/offsite']);
  await succeed(first, [3], { hasMore: true });
  expect(await readStatus()).toMatchObject({ phase: 'Pending' });
  await succeed(await whenTask('List'), [1, 2, 3]);
  expect(await readStatus()).toMatchObject({ phase: 'Ready', snapshots: 3 });
  const names = ['db-1', 'db-2', 'db-3-00000003'];
  expect(await listBackups()).toEqual([...names, 'db-3'].sort());
  for (const [index, name] of names.entries())
    await whenBackup(east, name, {
      observedGeneration: 1,
      phase: 'Completed',
      snapshot: { id: snapshotId(index + 1) },
    });
});

test('damage and missing snapshots show on their backups until they are gone', async () => {
  await succeed(await askToVerify('1'), [1, 3], { damaged: [snapshotId(1)] });
  await whenBackup(east, 'db-1', { phase: 'Lost', reason: 'Damaged' });
  await whenBackup(east, 'db-2', { phase: 'Lost', reason: 'SnapshotMissing' });
  expect(await east.whenEvent('offsite', 'Damaged')).toMatchObject({ type: 'Warning', action: FAIL_ACTION });
  await succeed(await askToVerify('2'), [1, 2, 3], { damaged: [] });
  for (const name of ['db-1', 'db-2']) await whenBackup(east, name, { phase: 'Completed' });
});

test('a prune that loses its pod is unlocked, and what it removed does not count as lost', async () => {
  const takenHere = JSON.stringify({ status: { startedAt: '2025-01-02T00:00:00Z' } });
  await east.kubectl('patch', 'computenodebackup/db-2', '--subresource=status', '--type=merge', '-p', takenHere);
  await east.kubectl('label', 'computenodebackup/db-2', `${SCHEDULE_LABEL}=nightly`);
  await apply('ComputeBackupSchedule', 'nightly', { repository: 'offsite', cron: '0 4 * * *', keep: { last: 1 } });
  const prune = await whenTask('Prune');
  expect(prune.maintenance).toMatchObject({
    ownRetention: { rules: [{ schedule: 'nightly' }] },
    protect: [snapshotId(3)],
  });
  await west.client.delete(pods, podOf(prune));
  // A listing comes first if the pod is still terminating.
  await expect.poll(readStatus).toMatchObject({ staleLock: { taskId: prune.id }, task: { stage: 'Running' } });
  if ((await readStatus())?.task?.kind === 'List') await succeed(await whenTask('List'), [2, 3]);
  await succeed(await whenTask('Unlock'), [2, 3]);
  await expect.poll(listBackups).not.toContain('db-1');
  expect(await east.whenEvent('offsite', 'PodLost')).toMatchObject({ action: FAIL_ACTION });
});

test('a forgotten snapshot takes its object along', async () => {
  await east.kubectl('annotate', 'computenodebackup/db-3-00000003', `${FORGET_ANNOTATION}=${snapshotId(3)}`);
  let prune = await whenTask('Prune');
  // On a slow machine, the retry of the failed prune has begun already.
  if (prune.maintenance?.forget.length === 0) prune = await succeed(prune, [2, 3]).then(() => whenTask('Prune'));
  await succeed(prune, [2], { forgotten: prune.maintenance?.forget });
  await expect.poll(listBackups).toEqual(['db-2', 'db-3']);
  expect(await readStatus()).not.toHaveProperty('failures');
});

test('a repository that is deleted while no controller runs leaves its backups, and no pod or Secret', async () => {
  await askToVerify('3');
  await east.controllers[0]?.kill();
  await east.kubectl('delete', REPOSITORY);
  await east.startController();
  await expect.poll(async () => (await west.get('pods,secrets', `--selector=${REPOSITORY_LABEL}`)).items).toEqual([]);
  expect(await listBackups()).toEqual(['db-2', 'db-3']);
});

test('a workload identity is that of the member cluster', async () => {
  await east.kubectl('create', 'secret', 'generic', 'password', '--from-literal=RESTIC_PASSWORD=password');
  const spec = { url: 's3:https://s3.example.com/vms', secretName: 'password', workloadIdentity: true };
  await apply('ComputeBackupRepository', 'offsite', spec);
  const pod = await west.client.get(pods, podOf(await whenTask('List')));
  expect(pod.spec).toMatchObject({ serviceAccountName: RESTIC_ACCOUNT });
});
