/** The disks that a release kept after a restore in place or a deletion can be used under this code. The agents are simulated. */
import { expect, onTestFinished, test } from 'vitest';
import { NODE_REPORT_ANNOTATION, SYSTEM_NAMESPACE } from '../../../core/compute-node/names.ts';
import { mergePatch } from '../../../kubernetes/patches.ts';
import { pods } from '../../../kubernetes/resource-types.ts';
import { releasesSince } from '../../replay/releases.ts';
import { NodeDisks } from '../../support/node-disks.ts';
import { createBackup, createVolume as createBackupVolume, whenBackup } from '../compute-node/backup-fixture.ts';
import { type ControlPlane, startControlPlane } from '../compute-node/fixture.ts';
import { createVolume } from '../compute-node/restore-fixture.ts';
import { switchToRelease } from './control-plane.ts';
import { backupIdOf } from './vm-release.ts';
import { awaitRebuilds, expectRuns, exportHistories, runIdsOf, waitForStatus } from './workflows.ts';

const RUNNING = { phase: 'Running' };

async function reportDisks({ client }: ControlPlane, disks: NodeDisks) {
  const { metadata } = await client.get(pods, { namespace: SYSTEM_NAMESPACE, name: 'agent-node-1' });
  const report = { ...JSON.parse(metadata.annotations![NODE_REPORT_ANNOTATION]!), disks: disks.list() };
  const annotations = { [NODE_REPORT_ANNOTATION]: JSON.stringify(report) };
  await client.patch(pods, metadata, mergePatch({}, { metadata: { annotations } }));
}

/** Returns the instance and the run that `db` had before the restore. */
async function restoreInPlace(plane: ControlPlane, holdfast: ControlPlane['holdfast']) {
  await Promise.all([
    createBackupVolume(plane, 'monday'),
    createBackupVolume(plane, 'roots'),
    createVolume(plane, 'roots'),
  ]);
  await plane.createVm('db', { root: { storage: 'PersistentVolumeClaim', sizeGiB: 1, storageClassName: 'roots' } });
  const { placement } = await plane.whenStatus('db', RUNNING);
  await createBackup(plane, 'monday', 'db');
  await whenBackup(plane, 'monday', { phase: 'Completed' });
  const run = await waitForStatus(plane.temporal, plane.workflow('db').workflowId, 'RUNNING');
  await holdfast('vm', 'restore', 'monday', '--in-place');
  await plane.whenStatus('db', { bootCount: 2, recovery: { earlier: { isReleased: true } } });
  return { instanceId: placement!.instanceId, run };
}

/** Returns the ID of the node-local disk that `web` leaves. */
async function deleteVm(plane: ControlPlane, disks: NodeDisks) {
  await plane.createVm('web');
  const { instanceId } = (await plane.whenStatus('web', RUNNING)).placement!;
  disks.add(instanceId, { namespace: 'default', name: 'web' });
  await reportDisks(plane, disks);
  await plane.deleteVms('web');
  await reportDisks(plane, disks);
  await expect.poll(() => plane.get('computedisk', instanceId)).toHaveProperty('spec.expiresAt');
  return instanceId;
}

test.each(releasesSince('0.5.0'))('a restore of $version is undone, and a deleted VM returns', async (release) => {
  const disks = new NodeDisks();
  onTestFinished(() => disks.remove());
  const plane = await startControlPlane({ agents: { runCleanup: (pod) => disks.run(pod) === undefined } });
  onTestFinished(() => plane.stop());
  const { temporal } = plane;
  const released = await switchToRelease(plane, release);
  const [earlier, disk] = await Promise.all([restoreInPlace(plane, released.holdfast), deleteVm(plane, disks)]);
  await exportHistories(release, plane.stack, {
    'compute-node-continued-for-restore': earlier.run,
    'compute-node-open-restored': earlier.run.workflowId,
    'compute-node-deleted': await waitForStatus(temporal, plane.workflow('web').workflowId, 'COMPLETED'),
    'backup-completed': await waitForStatus(temporal, backupIdOf('monday'), 'COMPLETED'),
  });
  const runIds = await runIdsOf(temporal, [earlier.run.workflowId]);
  const { expiresAt } = (await plane.get('computedisk', disk)).spec;

  await plane.holdfast('install');
  await released.controller.stop();
  await awaitRebuilds(temporal, () => plane.startController());

  await plane.holdfast('vm', 'restart', 'db');
  await expectRuns(release, temporal, [earlier.run.workflowId], runIds);
  await plane.holdfast('vm', 'undo-restore', 'db');
  await plane.whenStatus('db', { ...RUNNING, placement: { instanceId: earlier.instanceId } });
  await expectRuns(release, temporal, [earlier.run.workflowId], runIds);

  expect(await plane.holdfast('get', 'disks')).toContain(`It is erased at ${expiresAt}`);
  await plane.createVm('back', { image: undefined, root: { disk } });
  await expect.poll(() => disks.find(disk)).toEqual({ id: disk, owner: { namespace: 'default', name: 'web' } });
  await reportDisks(plane, disks);
  await plane.whenStatus('back', { ...RUNNING, placement: { diskId: disk } });
});
