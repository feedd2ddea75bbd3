/** What this code does with the disks and the deletion policies that a release has left. The agents are simulated. */
import { readlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import {
  DISK_FINALIZER,
  ERASURE_LABEL,
  NODE_REPORT_ANNOTATION,
  POLICY_CHECKED_ANNOTATION,
  SYSTEM_NAMESPACE,
} from '../../../core/compute-node/names.ts';
import { erasePodRef } from '../../../core/compute-node/pod/cleanup-pod.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import { mergePatch } from '../../../kubernetes/patches.ts';
import { pods } from '../../../kubernetes/resource-types.ts';
import { erasureId } from '../../../workflows/ids.ts';
import { phaseAttribute } from '../../../workflows/search-attributes.ts';
import { type Release, releaseOf, releasesSince } from '../../replay/releases.ts';
import { computeNode } from '../../support/fixtures/compute-nodes.ts';
import { NodeDisks } from '../../support/node-disks.ts';
import { createBackup, createVolume as createBackupVolume, whenBackup } from '../compute-node/backup-fixture.ts';
import { type ControlPlane, startControlPlane } from '../compute-node/fixture.ts';
import { createVolume } from '../compute-node/restore-fixture.ts';
import { switchToRelease } from './control-plane.ts';
import { backupIdOf } from './vm-release.ts';
import { awaitRebuilds, expectRuns, exportHistories, runIdsOf, waitForStatus } from './workflows.ts';

const RUNNING = { phase: 'Running' };

/** Until 0.8.0, the node-local disk of a deleted VM had an expiry, which the node agent reported. */
const hasExpiry = (release: Release) => !releasesSince('0.9.0').includes(release);

async function reportDisks({ client }: ControlPlane, disks: NodeDisks, expiresAt?: string) {
  const { metadata } = await client.get(pods, { namespace: SYSTEM_NAMESPACE, name: 'agent-node-1' });
  const report = {
    ...JSON.parse(metadata.annotations![NODE_REPORT_ANNOTATION]!),
    disks: disks.list().map((disk) => ({ ...disk, expiresAt })),
  };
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
async function deleteVm(plane: ControlPlane, disks: NodeDisks, release: Release) {
  await plane.createVm('web');
  const { instanceId } = (await plane.whenStatus('web', RUNNING)).placement!;
  disks.add(instanceId, { namespace: 'default', name: 'web' });
  await reportDisks(plane, disks);
  await plane.deleteVms('web');
  const expiresAt = hasExpiry(release) ? readlinkSync(join(disks.root, instanceId, 'expires-at')) : undefined;
  await reportDisks(plane, disks, expiresAt);
  const readDisk = () => plane.get('computedisk', instanceId);
  if (hasExpiry(release)) await expect.poll(readDisk).toHaveProperty('spec.expiresAt');
  else await expect.poll(readDisk).toHaveProperty('spec.state', 'Retained');
  return instanceId;
}

test.each(releasesSince('0.5.0'))(
  'a restore of $version is undone, and a deleted VM keeps its disk',
  async (release) => {
    const disks = new NodeDisks();
    onTestFinished(() => disks.remove());
    const plane = await startControlPlane({ agents: { runCleanup: (pod) => disks.run(pod) === undefined } });
    onTestFinished(() => plane.stop());
    const { temporal } = plane;
    const released = await switchToRelease(plane, release);
    const [earlier, disk] = await Promise.all([
      restoreInPlace(plane, released.holdfast),
      deleteVm(plane, disks, release),
    ]);
    await exportHistories(release, plane.stack, {
      'compute-node-continued-for-restore': earlier.run,
      'compute-node-open-restored': earlier.run.workflowId,
      'compute-node-deleted': await waitForStatus(temporal, plane.workflow('web').workflowId, 'COMPLETED'),
      'backup-completed': await waitForStatus(temporal, backupIdOf('monday'), 'COMPLETED'),
    });
    const runIds = await runIdsOf(temporal, [earlier.run.workflowId]);

    await plane.holdfast('install');
    await released.controller.stop();
    if (hasExpiry(release)) await reportDisks(plane, disks, '2020-01-01T00:00:00Z');
    await awaitRebuilds(temporal, () => plane.startController());

    await plane.holdfast('vm', 'restart', 'db');
    await expectRuns(release, temporal, [earlier.run.workflowId], runIds);
    await plane.holdfast('vm', 'undo-restore', 'db');
    await plane.whenStatus('db', { ...RUNNING, placement: { instanceId: earlier.instanceId } });
    await expectRuns(release, temporal, [earlier.run.workflowId], runIds);

    await expect
      .poll(() => plane.get('computedisk', disk))
      .toMatchObject({ metadata: { finalizers: [DISK_FINALIZER] }, spec: { state: 'Retained', sizeMiB: 1 } });
    expect(await plane.holdfast('get', 'disks')).not.toContain('erased');
    await plane.createVm('back', { image: undefined, root: { disk } });
    await plane.whenStatus('back', { ...RUNNING, placement: { diskId: disk } });
    expect(disks.listDirectories()).toEqual([disk]);
  },
);

test.each(releasesSince('0.9.0'))(
  'an erasure that $version has begun finishes, and is in the audit',
  async (release) => {
    const disks = new NodeDisks();
    onTestFinished(() => disks.remove());
    let isHeld = true;
    const runCleanup = (pod: Pod) => !(isHeld && pod.metadata.labels?.[ERASURE_LABEL]) && disks.run(pod) === undefined;
    const plane = await startControlPlane({ agents: { runCleanup } });
    onTestFinished(() => plane.stop());
    const released = await switchToRelease(plane, release);
    const disk = await deleteVm(plane, disks, release);
    await plane.kubectl('delete', 'computedisk', disk, '--wait=false');
    await expect
      .poll(() => findObject(plane.client, pods, erasePodRef(disk)))
      .toHaveProperty('status.phase', 'Running');
    const workflowId = erasureId({ kind: 'ComputeDisk', namespace: 'default', name: disk });
    const hasWorkflow = release.workflowTypes.includes('diskErasure');
    if (hasWorkflow) await exportHistories(release, plane.stack, { 'disk-erasure-open': workflowId });

    await plane.holdfast('install');
    await released.controller.stop();
    await plane.startController();
    const readPhase = async () =>
      (await plane.temporal.workflow.getHandle(workflowId).describe()).typedSearchAttributes.get(phaseAttribute);
    await expect.poll(readPhase).toBe('Erasing');
    isHeld = false;
    await expect.poll(() => disks.listDirectories()).toEqual([]);
    await reportDisks(plane, disks);
    await expect.poll(() => plane.holdfast('audit', 'vm/web')).toContain('Erased disk');
    await expect.poll(async () => (await plane.get('computedisks')).items).toEqual([]);
    if (hasWorkflow)
      await exportHistories(release, plane.stack, {
        'disk-erasure-finished': await waitForStatus(plane.temporal, workflowId, 'COMPLETED'),
      });
  },
);

const DELETE = { deletionPolicy: 'Delete' };
/** Each VM's name, the kubectl command and the spec that create it, and its policy after the upgrade. */
const POLICIES = [
  ['applied', 'apply', {}, 'Retain'],
  ['applied-delete', 'apply', DELETE, 'Delete'],
  ['server-side', 'apply --server-side', {}, 'Retain'],
  ['server-side-delete', 'apply --server-side', DELETE, 'Delete'],
  ['created', 'create', {}, 'Retain'],
  // Nothing tells this from the default.
  ['created-delete', 'create', DELETE, 'Retain'],
  ['patched', 'create', { deletionPolicy: 'Retain' }, 'Delete'],
  ['gone', 'apply', {}, 'Retain'],
  ['gone-delete', 'apply', DELETE, 'Delete'],
] as const;

test('a Delete of 0.8.0 stays only where the owner has shown it, also for a VM that is deleted in the upgrade', async () => {
  const disks = new NodeDisks();
  onTestFinished(() => disks.remove());
  const plane = await startControlPlane({ agents: { runCleanup: (pod) => disks.run(pod) === undefined } });
  onTestFinished(() => plane.stop());
  const released = await switchToRelease(plane, releaseOf('0.8.0'));
  const send = (name: string, command: string, spec: object) => {
    const { apiVersion, kind, spec: defaulted } = computeNode(name);
    const { image, resources } = defaulted;
    const vm = { apiVersion, kind, metadata: { name }, spec: { image, resources, ...spec } };
    return plane.exec('kubectl', [...command.split(' '), '-f', '-'], vm);
  };
  const ids: Record<string, string> = {};
  for (const [name, command, spec] of POLICIES) await send(name, command, spec);
  await plane.kubectl('patch', 'computenode/patched', '--type=merge', '-p', JSON.stringify({ spec: DELETE }));
  for (const [name] of POLICIES) {
    ids[name] = (await plane.whenStatus(name, RUNNING)).placement!.instanceId;
    disks.add(ids[name], { namespace: 'default', name });
    expect((await plane.findVm(name))?.spec).toMatchObject(DELETE);
  }

  await released.controller.stop();
  await plane.holdfast('install');
  await plane.kubectl('delete', 'computenode', 'gone', 'gone-delete', '--wait=false');
  await plane.startController();
  await Promise.all(['gone', 'gone-delete'].map(plane.whenGone));
  for (const [name, , , deletionPolicy] of POLICIES.filter(([name]) => !name.startsWith('gone'))) {
    await expect.poll(() => plane.findVm(name)).toHaveProperty(['metadata', 'annotations', POLICY_CHECKED_ANNOTATION]);
    expect((await plane.findVm(name))?.spec, name).toMatchObject({ deletionPolicy });
  }
  await plane.whenEvent('created-delete', 'DeletionPolicyChanged');

  // The next sync of each manifest meets no conflict, and brings no Delete back.
  for (const [name, command, spec] of POLICIES.slice(0, 4)) await send(name, command, spec);
  await plane.kubectl('delete', 'computenodes', '--all');
  const kept = POLICIES.flatMap(([name, , , policy]) => (policy === 'Retain' ? name : []));
  expect(Object.keys(ids).filter((name) => disks.find(ids[name]!))).toEqual(kept);
});
