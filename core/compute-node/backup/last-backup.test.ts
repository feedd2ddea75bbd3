import { expect, test } from 'vitest';
import type { BackupStatus } from '../../../crds/compute/compute-node-backup.ts';
import { backupWith, COMPLETED, transferAt } from '../../../test/support/fixtures/backups.ts';
import { type Changes, LONG_AGO, NOW, OPTIONS, scenario } from '../../../test/support/fixtures/vm-scenario.ts';
import type { Backup } from '../../restic/backup.ts';
import { planVm } from '../plan.ts';
import { findUnsavedBackup } from './last-backup.ts';
import { planBackup } from './plan.ts';

const LATER = '2026-01-01T01:00:01Z';
const requested = (status: BackupStatus = {}, metadata: object = {}) =>
  backupWith(status, { creationTimestamp: NOW, ...metadata });
const failedAt = (lastTransitionTime: string) =>
  requested({ phase: 'Failed', conditions: [{ type: 'Stalled', status: 'True', lastTransitionTime }] });

function deletedVm(backups: Backup[], changes: Changes = {}) {
  const { vm, instance } = scenario({ ...changes, metadata: { creationTimestamp: LONG_AGO, deletionTimestamp: NOW } });
  vm.status.rootSizeGiB = 1;
  return { vm, instance: { ...instance, claims: [], backups: { offering: backups, atDeletion: backups } } };
}

test.each([
  ['has not begun', requested(), undefined, 'WaitingForBackup'],
  ['offers its copy', requested({ transfer: transferAt('Offered') }), 'updateVmPod', 'WaitingForBackup'],
  ['came after the deletion', requested({}, { creationTimestamp: LATER }), 'deleteVmPod', undefined],
  ['is deleted too', requested({}, { deletionTimestamp: NOW }), 'deleteVmPod', undefined],
  [
    'is of an earlier VM',
    requested({ transfer: transferAt('Sent', { computeNodeUid: 'x' }) }),
    'deleteVmPod',
    undefined,
  ],
  ['is only listed', { ...requested(), spec: { computeNode: 'db', snapshot: 's' } }, 'deleteVmPod', undefined],
  ['is complete', requested(COMPLETED), 'deleteVmPod', undefined],
  ['has failed', failedAt(NOW), 'deleteVmPod', undefined],
])('the deletion of a VM with a backup that %s', (_, backup, step, reason) => {
  const { vm, instance } = deletedVm([backup]);
  expect(planVm(vm, instance, OPTIONS)).toMatchObject({ step, status: { phase: 'Terminating', reason } });
});

test.each([
  ['a backup that failed', [failedAt(LATER)], true],
  ['a failure just before the deletion', [failedAt('2026-01-01T00:59:30Z')], true],
  ['a failure after an older success', [requested(COMPLETED), failedAt(LATER)], true],
  ['a failure and a newer success', [failedAt(LATER), requested({ ...COMPLETED, startedAt: LATER })], false],
  ['an old failure', [failedAt(LONG_AGO)], false],
  ['no backup', [], false],
])('whether the disk is kept after %s', (_, backups, isKept) => {
  const { vm, instance } = deletedVm(backups);
  expect(findUnsavedBackup(vm, instance) !== undefined).toBe(isKept);
});

test.each([
  ['a running VM', {}, 600, 'Creating'],
  ['a paused VM', { agent: { state: 'paused' } }, 0, 'ComputeNodeNotReady'],
  ['a VM that stays paused', { agent: { state: 'paused' } }, 600, 'ComputeNodeDeleted'],
  ['a VM without a pod', { instance: { pod: undefined } }, 0, 'ComputeNodeDeleted'],
])('the last backup of %s', (_, changes, seconds, expected) => {
  const options = { nowMs: Date.parse(NOW) + seconds * 1000, timeoutMs: 300_000, newId: 't' };
  const { status } = planBackup(requested(), { cluster: { kind: 'none' }, vms: [deletedVm([], changes)] }, options);
  expect(status.transfer?.stage ?? status.reason).toBe(expected);
});
