import { describe, expect, test } from 'vitest';
import type { BackupStatus } from '../../../../crds/compute/compute-node-backup.ts';
import {
  backupObjects,
  backupWith,
  COMPLETED,
  MARKED_CLAIM,
  reportIn,
  transferAt,
} from '../../../../test/support/fixtures/backups.ts';
import { computeNode } from '../../../../test/support/fixtures/compute-nodes.ts';
import { clusterInventory, nodeInventory, placementInput } from '../../../../test/support/fixtures/placement.ts';
import { type Changes, LONG_AGO, NOW, OPTIONS, scenario } from '../../../../test/support/fixtures/vm-scenario.ts';
import type { Backup } from '../../../restic/backup.ts';
import { toDefinition } from '../../definition.ts';
import { place } from '../../placement/place.ts';
import type { NodeInventory } from '../../placement/types.ts';
import { planVm } from '../../plan.ts';
import type { ObservedVm } from '../observation.ts';
import { planBackup } from '../plan.ts';
import { findBackupProblem } from '../restored-vm.ts';

const image = { backup: 'monday' };
const ACTIVE = { activeCopy: { id: 't', backup: 'monday', role: 'Target' } };
const FAILURE = { computeNodeUid: 'uid-db', attempts: 1, at: NOW, reason: 'PodLost', message: 'gone' };

function target(name = 'db', status: object = {}, changes: Changes = {}) {
  const { vm, instance } = scenario({
    ...changes,
    spec: { image, ...changes.spec },
    metadata: { name, uid: `uid-${name}` },
    podStatus: { conditions: [] },
    agent: { state: 'failed', reason: 'DiskMissing', bootCount: 0, ...changes.agent },
  });
  Object.assign(vm.status, { bootCount: 0 }, status);
  return { vm, instance };
}

const completed = (status: BackupStatus = {}, metadata?: object): Backup =>
  backupWith({ ...COMPLETED, ...status }, metadata);
const plan = (backup: Backup, vms: ObservedVm[], cluster = MARKED_CLAIM) =>
  planBackup(backup, { cluster, vms }, { nowMs: Date.parse(NOW), timeoutMs: 300_000, newId: 'new' });

describe('a completed backup', () => {
  test('is sent to one VM at a time', () => {
    expect(plan(completed(), [target('web'), target('db')])).toMatchObject({
      status: { phase: 'Completed', transfer: { computeNode: 'db' } },
      step: 'createBackupPod',
    });
  });

  test.each([
    ['has booted', target('db', { bootCount: 1 })],
    ['has an existing root disk', target('db', {}, { spec: { root: { disk: 'retained' } } })],
    ['is in another cluster', target('db', {}, { placement: { clusterUid: 'other' } })],
  ])('is not sent to a VM that %s, which does not block its deletion', (_, vm) => {
    expect(plan(completed(), [vm]).status.transfer).toBeUndefined();
    expect(plan(completed({}, { deletionTimestamp: NOW }), [vm]).step).toBe('deleteBackupClaim');
  });

  test('retries a failed restore after a delay, in which other VMs have their turn', () => {
    const { status } = plan(completed({ transfer: transferAt('Copying') }), [target('db', ACTIVE)]);
    expect(status).toMatchObject({ transfer: undefined, failedRestores: [{ attempts: 1, reason: 'PodLost' }] });
    expect(plan(backupWith(status), [target()]).status.transfer).toBeUndefined();
    const cleaningUp = target('db', {}, { agent: { reason: 'TransferRefused' } });
    expect(plan(backupWith(status), [cleaningUp]).status.failedRestores).toHaveLength(1);
    expect(plan(backupWith(status), [target(), target('web')]).status.transfer?.computeNode).toBe('web');
    const later = completed({ failedRestores: [{ ...FAILURE, at: LONG_AGO }] });
    expect(plan(later, [target()]).status.transfer?.computeNode).toBe('db');
  });

  test('waits for another VM than its source to admit the copy', () => {
    const backup = completed({ computeNodeUid: 'uid-of-the-source', transfer: transferAt('Offered') });
    const { status } = plan(backup, [target()], { ...backupObjects(), markedClaims: MARKED_CLAIM.claims });
    expect(status).toMatchObject({ transfer: { stage: 'Offered' }, failedRestores: undefined });
  });

  test('removes its pod and forgets the failures once the VM has accepted', () => {
    const backup = completed({ transfer: transferAt('Copying'), failedRestores: [FAILURE] });
    const vm = target('db', ACTIVE, { agent: { transfer: reportIn('accepted') } });
    expect(plan(backup, [vm], { ...backupObjects(), markedClaims: MARKED_CLAIM.claims })).toMatchObject({
      status: { transfer: undefined, failedRestores: undefined },
      step: 'deleteBackupPod',
    });
  });

  test.each([
    ['is stopped', target('db', { power: { state: 'Stopped', sequence: 1 } }, { agent: { state: 'stopped' } })],
    ['is too small', target('db', {}, { spec: { root: { sizeGiB: 1 } } })],
    ['has its disk but cannot boot', target('db', {}, { agent: { reason: 'FirmwareMismatch' } })],
  ])('is not sent to a VM that %s, but is kept for it', (_, vm) => {
    expect(plan(completed({}, { deletionTimestamp: NOW }), [vm])).toMatchObject({
      status: { reason: 'InUse', transfer: undefined },
      step: undefined,
    });
  });

  test('is Lost if its claim has no disk, and can then be deleted', () => {
    const empty = backupObjects({ transfer: reportIn('rolledBack', { reason: 'DiskMissing' }) });
    const { status } = plan(completed({ transfer: transferAt('Admitted') }), [target('db', ACTIVE)], empty);
    expect(plan(backupWith(status), [target()]).status).toMatchObject({
      phase: 'Lost',
      reason: 'DiskMissing',
      transfer: undefined,
    });
    expect(plan(backupWith(status, { deletionTimestamp: NOW }), [target()]).step).toBe('deleteBackupClaim');
  });

  test('is checked without a time limit, after which the agents have their time to connect', () => {
    const checking = backupObjects({ transfer: reportIn('preparing', { isChecking: true }) });
    const vms = [target('db', ACTIVE)];
    const { status } = plan(completed({ transfer: transferAt('Admitted', { since: LONG_AGO }) }), vms, checking);
    expect(status.transfer).toMatchObject({ reason: 'Checking' });
    const checked = backupObjects({ transfer: reportIn('preparing') });
    expect(plan(backupWith(status), vms, checked).status.transfer).toMatchObject({
      stage: 'Admitted',
      since: new Date(NOW).toISOString(),
    });
  });

  test('is Lost if its data is damaged, and is offered to no other VM', () => {
    const damaged = backupObjects({ transfer: reportIn('rolledBack', { reason: 'Damaged' }) });
    const { status } = plan(completed({ transfer: transferAt('Admitted') }), [target('db', ACTIVE)], damaged);
    const later = plan(backupWith(status), [target('web')]).status;
    expect(later).toMatchObject({ phase: 'Lost', reason: 'Damaged', transfer: undefined });
    expect(plan(backupWith(status, { deletionTimestamp: NOW }), [target()]).step).toBe('deleteBackupClaim');
  });

  test('is not deleted while a placed VM waits for it', () => {
    expect(plan(completed({}, { deletionTimestamp: NOW }), [target()])).toMatchObject({
      status: { phase: 'Terminating', reason: 'InUse' },
      step: 'createBackupPod',
    });
  });
});

describe('a VM from a backup', () => {
  test.each([
    ['BackupNotFound', undefined, 10],
    ['BackupNotFound', completed({}, { deletionTimestamp: NOW }), 10],
    ['BackupNotReady', backupWith({ phase: 'Copying' }), 10],
    ['BackupUnusable', backupWith({ phase: 'Failed' }), 10],
    ['BackupUnusable', completed({ phase: 'Lost' }), 10],
    ['DiskTooSmall', completed(), 9],
    [undefined, completed(), 10],
    [undefined, completed(), undefined],
  ])('is refused a placement with the reason %s', (reason, backup, sizeGiB) => {
    expect(findBackupProblem(computeNode('db', { image, root: { sizeGiB } }), backup)?.reason).toBe(reason);
  });

  test("is placed only in the backup's cluster", () => {
    const placeOn = (node: NodeInventory) => {
      const clusters = [clusterInventory('a', { weight: 100 }), clusterInventory('b', { nodes: [node] })];
      return place(placementInput(computeNode('db', { image }), { clusters, backupClusterUid: 'uid-b' }));
    };
    expect(placeOn(nodeInventory('n1'))).toMatchObject({
      allocation: { cluster: 'b' },
      candidates: [{ reason: 'Selected' }, { reason: 'BackupElsewhere' }],
    });
  });

  test('imports nothing, and grows to its size', () => {
    const { vm, instance } = target('db', ACTIVE, { spec: { root: { sizeGiB: 20 } } });
    expect(toDefinition(vm, vm.status.placement, instance)).toMatchObject({ requireDisk: true, growToGiB: 20 });
  });

  test.each([
    [completed(), 'Provisioning', 'RestoringBackup'],
    [completed({ failedRestores: [FAILURE] }), 'Failed', 'RestoreFailed'],
    [undefined, 'Provisioning', 'BackupNotFound'],
  ])('is not Lost while it has no disk', (backup, phase, reason) => {
    const { vm, instance } = target();
    const { status } = planVm(vm, { ...instance, backups: { offering: [], image: backup } }, OPTIONS);
    expect(status).toMatchObject({ phase, reason });
  });

  test('has not booted just because its pod is ready', () => {
    const { vm, instance } = scenario({ spec: { image }, instance: { agent: undefined } });
    expect(planVm({ ...vm, status: { ...vm.status, bootCount: 0 } }, instance, OPTIONS).status.bootCount).toBe(0);
  });

  test('is Lost, and not restored again, if it loses its disk after a boot', () => {
    const { vm, instance } = target('db', { bootCount: 1 });
    expect(planVm(vm, instance, OPTIONS).status.phase).toBe('Lost');
  });
});
