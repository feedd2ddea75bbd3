/** Backups in a member cluster, with two controller replicas and simulated agents. The tests depend on their order. */

import { afterAll, beforeAll, expect, test } from 'vitest';
import { backupPodName } from '../../../core/compute-node/backup/names.ts';
import { ABANDON_ANNOTATION } from '../../../core/compute-node/names.ts';
import { COMPUTE_API_VERSION } from '../../../crds/api.ts';
import { readMetrics } from '../../../tools/devstack/metrics.ts';
import { createBackup, createVolume, SIZED, whenBackup, whenBackupHas } from './backup-fixture.ts';
import { type ControlPlane, startControlPlane, startVmCluster, type VmCluster } from './fixture.ts';
import { BEHAVIOR_LABEL, CHECKSUM } from './simulated-transfer.ts';

let east: ControlPlane;
let west: VmCluster;

const POD_SECURITY = 'pod-security.kubernetes.io/enforce';
const RUNNING = { phase: 'Running' };
const FROM_BACKUP = { image: { backup: 'monday' } };
const failed = (reason: string, text: string) => ({ phase: 'Failed', reason, message: expect.stringContaining(text) });

beforeAll(async () => {
  [east, west] = await Promise.all([startControlPlane({ flags: ['--vm-scheduling-seconds=15'] }), startVmCluster(1)]);
  await east.startController();
  const stringData = { kubeconfig: JSON.stringify(await west.memberKubeconfig()) };
  await east.apply({ apiVersion: 'v1', kind: 'Secret', metadata: { name: 'west' }, stringData });
  const kubeconfigSecretRef = { namespace: 'default', name: 'west', key: 'kubeconfig' };
  for (const [name, spec] of Object.entries({ east: { weight: 100 }, west: { kubeconfigSecretRef } }))
    await east.apply({
      apiVersion: COMPUTE_API_VERSION,
      kind: 'ComputeCluster',
      metadata: { name, labels: { site: name } },
      spec: { availabilityZone: 'az1', ...spec },
    });
});
afterAll(() => Promise.all([east?.stop(), west?.stop()]));

test('a backup waits for its VM, and survives the end of its workflow and of a controller', async () => {
  await createVolume(west, 'monday');
  await createBackup(east, 'monday', 'db');
  await whenBackup(east, 'monday', { phase: 'Pending', reason: 'ComputeNodeNotFound' });
  const placement = { clusterSelector: { matchLabels: { site: 'west' } } };
  await east.createVm('db', { ...SIZED, placement, podLabels: { [BEHAVIOR_LABEL]: 'slow' } });
  await whenBackup(east, 'monday', { phase: 'Copying', cluster: 'west' });
  const { conditions } = await east.whenStatus('db', { ...RUNNING, activeCopy: { backup: 'monday', role: 'Source' } });
  expect(conditions?.map(({ type }) => type)).not.toContain('DuplicatePod');
  expect(await west.vmPods('db')).toHaveLength(1);

  // The pods of the next two backups must meet this level.
  await west.kubectl('label', 'namespace/default', `${POD_SECURITY}=restricted`);
  await createBackup(east, 'no-class', 'db');
  await whenBackup(east, 'no-class', { phase: 'Pending', reason: 'WaitingForCopy' });
  await east.exec('temporal', ['workflow', 'terminate', '--workflow-id', 'computenodebackup/default/monday']);
  await east.controllers[1]?.kill();
  await east.patchVm('db', { podLabels: null });
  await whenBackup(east, 'monday', { phase: 'Completed', sizeGiB: 2, checksum: CHECKSUM });
  await whenBackupHas(west, 'monday', ['PersistentVolumeClaim']);
  expect(await east.holdfast('get', 'backups')).toMatch(/monday +db +Completed +2Gi +west/);
  await expect(
    east.kubectl('patch', 'computenodebackup/monday', '--type=merge', '-p={"spec":{"computeNode":"web"}}'),
  ).rejects.toThrow('immutable');
});

test('a backup without storage or quota fails, says why, and leaves nothing', async () => {
  await whenBackup(east, 'no-class', failed('ClaimNotBound', 'spec.storageClassName'));
  await whenBackupHas(west, 'no-class', []);
  await west.kubectl('create', 'quota', 'pods', '--hard=pods=1');
  await west.kubectl('wait', 'quota/pods', '--for=jsonpath={.status.used.pods}=1', '--timeout=10m');
  await createBackup(east, 'no-quota', 'db');
  await whenBackup(east, 'no-quota', failed('RequestRejected', 'exceeded quota'));
  await whenBackupHas(west, 'no-quota', []);
  await west.kubectl('delete', 'quota/pods');
  await west.kubectl('label', 'namespace/default', `${POD_SECURITY}-`);
});

test('no VM can open the claim, or have a smaller disk', async () => {
  const { claimName } = await whenBackup(east, 'monday', { phase: 'Completed' });
  const placement = { clusterSelector: { matchLabels: { site: 'west' } } };
  await east.createVm('opens', { root: { claimName }, placement });
  await east.createVm('small', { ...FROM_BACKUP, root: { sizeGiB: 1 } });
  await east.whenStatus('opens', failed('InvalidClaim', 'spec.image.backup: monday'));
  await east.whenStatus('small', failed('DiskTooSmall', 'spec.root.sizeGiB is 1'));
  await east.deleteVms('opens', 'small');
});

test('an object that is restored without its status, or with an older one, keeps its claim and is not taken again', async () => {
  const { completedAt, ...before } = await whenBackup(east, 'monday', { phase: 'Completed' });
  const expected = {
    phase: 'Completed',
    completedAt,
    claimName: before.claimName,
    source: before.source,
    checksum: CHECKSUM,
  };
  await east.kubectl('annotate', 'computenodebackup/monday', `${ABANDON_ANNOTATION}=true`);
  await east.kubectl('delete', 'computenodebackup/monday');
  await createBackup(east, 'monday', 'db');
  await whenBackup(east, 'monday', expected);
  const transfer = { id: 'old', computeNode: 'db', computeNodeUid: 'old', stage: 'Copying', since: completedAt };
  const patch = JSON.stringify([{ op: 'replace', path: '/status', value: { ...before, phase: 'Copying', transfer } }]);
  await east.kubectl('patch', 'computenodebackup/monday', '--subresource=status', '--type=json', '-p', patch);
  await whenBackup(east, 'monday', expected);
  await whenBackupHas(west, 'monday', ['PersistentVolumeClaim']);
  const metrics = await readMetrics(east.stack, east.controllers[0]!.url);
  expect(metrics).toContain('holdfast_computenode_backups{phase="Failed"} 2');
});

test("a VM is restored in the backup's cluster, also after a failure, and the deletion waits for it", async () => {
  await east.deleteVms('db');
  await east.createVm('next', { ...FROM_BACKUP, podLabels: { [BEHAVIOR_LABEL]: 'silent' } });
  await east.whenStatus('next', { reason: 'RestoringBackup', placement: { cluster: 'west' } });
  await east.kubectl('delete', 'computenodebackup/monday', '--wait=false');
  await east.whenStatus('next', failed('RestoreFailed', 'AwaitingConfirmation'));
  await whenBackup(east, 'monday', { phase: 'Terminating', reason: 'InUse' });
  await east.patchVm('next', { podLabels: null });
  await east.whenStatus('next', { ...RUNNING, bootCount: 1 });
  await east.kubectl('delete', 'computenodebackups', '--all');
  await whenBackupHas(west, 'monday', []);
});

test('a backup whose data has changed becomes Lost with a Warning, and its VM does not boot', async () => {
  await createVolume(west, 'tuesday');
  await east.patchVm('next', SIZED);
  await createBackup(east, 'tuesday', 'next');
  await whenBackup(east, 'tuesday', { phase: 'Completed' });
  await whenBackupHas(west, 'tuesday', ['PersistentVolumeClaim']);
  await east.createVm('third', { image: { backup: 'tuesday' }, podLabels: { [BEHAVIOR_LABEL]: 'silent' } });
  await whenBackup(east, 'tuesday', { transfer: { stage: 'Sent' } });
  await west.kubectl('label', 'pod', backupPodName('tuesday'), `${BEHAVIOR_LABEL}=damaged`);
  await whenBackup(east, 'tuesday', { phase: 'Lost', reason: 'Damaged' });
  expect(await east.whenEvent('tuesday', 'Damaged')).toMatchObject({ type: 'Warning' });
  await east.whenStatus('third', { ...failed('BackupUnusable', 'has damaged data'), bootCount: 0 });
  await whenBackupHas(west, 'tuesday', ['PersistentVolumeClaim']);
});

test('a backup that waits for a VM fails with its deletion, and leaves a later VM of the name alone', async () => {
  const { metadata } = await east.createVm('reborn', { ...SIZED, powerState: 'Stopped' });
  await createBackup(east, 'wednesday', 'reborn');
  await whenBackup(east, 'wednesday', { reason: 'NeverBooted', computeNodeUid: metadata.uid });
  await east.deleteVms('reborn');
  await east.createVm('reborn', SIZED);
  await east.whenStatus('reborn', RUNNING);
  const { claimName } = await whenBackup(east, 'wednesday', failed('ComputeNodeDeleted', 'A later VM'));
  expect(claimName).toBeUndefined();
});
