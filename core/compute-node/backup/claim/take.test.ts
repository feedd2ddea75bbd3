import { describe, expect, test } from 'vitest';
import type { BackupStatus } from '../../../../crds/compute/compute-node-backup.ts';
import {
  backupObjects,
  backupWith,
  CLAIM,
  COMPLETED,
  MARKED_CLAIM,
  ONLY_CLAIM,
  reportIn,
  STARTED,
  transferAt,
} from '../../../../test/support/fixtures/backups.ts';
import {
  type Changes,
  LONG_AGO,
  NOW,
  OUTDATED_VM_AGENT,
  scenario,
} from '../../../../test/support/fixtures/vm-scenario.ts';
import type { Backup } from '../../../restic/backup.ts';
import { ABANDON_ANNOTATION, POWER_REQUEST_ANNOTATION } from '../../names.ts';
import type { Vm } from '../../observation.ts';
import { recordActiveCopy } from '../active-copy.ts';
import { listBackupEvents } from '../events.ts';
import type { BackupObservation, ObservedVm } from '../observation.ts';
import { planBackup } from '../plan.ts';
import { requestPatch } from './pod.ts';
import { toRecord } from './record.ts';

const ACTIVE = { activeCopy: { id: 't', backup: 'monday', role: 'Source' } };
const SAME_POD = { podMetadata: { uid: 'pod' } };
const DELETED = { deletionTimestamp: NOW };

function source(status: object = {}, changes: Changes = {}): ObservedVm[] {
  const { vm, instance } = scenario({
    podStatus: { podIP: '192.0.2.1' },
    ...changes,
    instance: { claims: [], ...changes.instance },
  });
  Object.assign(vm.status, { rootSizeGiB: 10, firmware: 'UEFI' }, status);
  return [{ vm, instance }];
}

const plan = (backup: Backup, cluster: BackupObservation['cluster'], vms = source()) =>
  planBackup(backup, { cluster, vms }, { nowMs: Date.parse(NOW), timeoutMs: 300_000, newId: 'new' });

const at = (...args: Parameters<typeof transferAt>): Backup =>
  backupWith({ ...STARTED, transfer: transferAt(...args) });

describe('a new backup', () => {
  test('gets its finalizer before anything is recorded', () => {
    const { status, step } = plan(backupWith({}, { finalizers: [] }), { kind: 'none' });
    expect([step, status.transfer]).toEqual(['addBackupFinalizer', undefined]);
  });

  test('records its claim and the VM', () => {
    expect(plan(backupWith(), { kind: 'none' }).status).toMatchObject({
      claimName: CLAIM,
      clusterUid: 'c',
      sizeGiB: 10,
      firmware: 'UEFI',
      source: { uuid: 'u', mac: 'm' },
      transfer: { id: 'new', stage: 'Creating' },
    });
  });

  test.each([
    ['ComputeNodeNotFound', []],
    ['NeverBooted', source({ bootCount: 0 })],
    ['AgentOutdated', source({}, OUTDATED_VM_AGENT)],
    ['ComputeNodeNotReady', source({}, { agent: { state: 'paused' } })],
    ['ComputeNodeNotReady', source({}, { agent: { sequence: 0 } })],
    ['WaitingForCopy', source(ACTIVE)],
    ['WaitingForMigration', source({ migration: { phase: 'Copying' } })],
    ['DiskSizeUnknown', source({ rootSizeGiB: undefined })],
    ['ClaimsUnknown', source({}, { instance: { claims: undefined } })],
  ])('waits with the reason %s, and creates nothing', (reason, vms) => {
    const { status, step } = plan(backupWith(), { kind: 'none' }, vms);
    expect([status.phase, status.reason, status.transfer, step]).toEqual(['Pending', reason, undefined, undefined]);
  });
});

describe('an attempt', () => {
  test('creates its pod, offers the copy, and tells the pod only once the VM has admitted it', () => {
    expect(plan(at('Creating'), { ...ONLY_CLAIM, claims: [] }).step).toBe('createBackupPod');
    expect(plan(at('Starting'), backupObjects())).toMatchObject({
      status: { transfer: { stage: 'Offered' } },
      step: undefined,
    });
    expect(plan(at('Offered'), backupObjects(), source(ACTIVE))).toMatchObject({
      status: { transfer: { stage: 'Admitted' } },
      step: 'updateBackupPod',
    });
  });

  test("shows the VM's progress, and relays its report without that", () => {
    const progress = { diskBytes: 1, diskTotalBytes: 2 };
    const vms = source(ACTIVE, { agent: { transfer: reportIn('copying', { progress, details: 'key' }) } });
    const { status } = plan(at('Admitted'), backupObjects(), vms);
    expect(status).toMatchObject({ phase: 'Copying', progress });
    const request = requestPatch(backupWith(status), backupObjects().pod!, vms)?.metadata?.annotations;
    expect(JSON.parse(request?.[POWER_REQUEST_ANNOTATION] ?? '').transfer).toEqual({
      id: 't',
      role: 'Target',
      mode: 'Copy',
      check: {},
      peer: { id: 't', state: 'copying', details: 'key', address: '192.0.2.1' },
    });
  });

  test('is complete once the receiver has accepted, even if the VM is gone', () => {
    const { status, step } = plan(at('Copying'), backupObjects({ transfer: reportIn('accepted') }), []);
    expect([status.phase, status.transfer, step]).toEqual(['Completed', undefined, 'markBackupClaim']);
    expect(plan(backupWith(status), { ...backupObjects(), markedClaims: [CLAIM] }).step).toBe('deleteBackupPod');
    expect(status.conditions).toMatchObject([{ type: 'Ready', status: 'True' }]);
  });

  test('frees the VM while it reads the disk back without a time limit, and then records the checksum', () => {
    const reading = backupObjects({ transfer: reportIn('accepted', { isChecking: true }) });
    const { status } = plan(at('Copying', { since: LONG_AGO }), reading, source(ACTIVE));
    expect(status).toMatchObject({ phase: 'Copying', reason: 'ReadingBack' });
    const [{ vm, instance }] = source(ACTIVE, { instance: { backups: { offering: [backupWith(status)] } } }) as [
      ObservedVm,
    ];
    expect(recordActiveCopy(vm as Vm, instance!)).toBeUndefined();
    const late = backupWith({ ...status, transfer: { ...status.transfer!, since: LONG_AGO } });
    expect(plan(late, reading, []).status.reason).toBe('ReadingBack');
    const read = backupObjects({ transfer: reportIn('accepted', { checksum: 'sum' }) });
    const done = plan(late, read, source({ rootSizeGiB: 20 })).status;
    expect(done).toMatchObject({ phase: 'Completed', checksum: 'sum', sizeGiB: 10 });
    expect(toRecord(backupWith(done)).checksum).toBe('sum');
  });

  test("is not complete on the VM's report alone, which has no checksum", () => {
    const vms = source(ACTIVE, { agent: { transfer: reportIn('accepted') } });
    const { status } = plan(at('Copying', { since: LONG_AGO }), backupObjects(), vms);
    expect(status).toMatchObject({ phase: 'Copying', reason: 'ReadingBack' });
  });

  test.each([
    [
      { phase: 'Failed', reason: 'ReadFailed' },
      backupObjects({ transfer: reportIn('accepted', { reason: 'ReadFailed' }) }),
    ],
    [{ restarts: { reason: 'PodLost' } }, ONLY_CLAIM],
    [{ restarts: { reason: 'NodeUnreachable' } }, { ...backupObjects(), isNodeDown: true }],
  ])('has %o if the disk cannot be read back', (expected, objects) => {
    const reading = at('Sent', { reason: 'ReadingBack', podUid: 'pod' });
    expect(plan(reading, objects, source({}, SAME_POD)).status).toMatchObject(expected);
  });

  test('names the data disks that the VM excludes', () => {
    const dataDisks = [{ name: 'logs', claimName: 'logs', excludeFromBackups: true }];
    const vms = source(ACTIVE, { spec: { dataDisks }, placement: { machine: { dataDisks } } });
    const { status } = plan(at('Copying'), backupObjects({ transfer: reportIn('accepted') }), vms);
    expect(status).toMatchObject({ reason: 'DataDisksSkipped', message: expect.stringMatching(/disks: logs$/) });
    expect(status.conditions).toMatchObject([{ type: 'Ready', status: 'True' }]);
    expect(listBackupEvents(at('Copying'), status)).toMatchObject([
      { type: 'Normal', reason: 'DataDisksSkipped', action: 'Complete' },
    ]);
  });

  const unscheduled = (message: string) => ({
    ...backupObjects({}, { conditions: [{ type: 'PodScheduled', status: 'False', message }] }),
    agent: undefined,
  });

  test.each([
    ['ClaimNotBound', 'Starting', unscheduled('pod has unbound immediate PersistentVolumeClaims')],
    ['Unschedulable', 'Starting', unscheduled('Insufficient memory')],
    ['WaitingForPod', 'Starting', { ...backupObjects(), agent: undefined }],
    ['Connecting', 'Admitted', backupObjects({ transfer: reportIn('preparing') })],
  ] as const)('waits with the reason %s, and then fails with it', (reason, stage, objects) => {
    expect(plan(at(stage), objects, source(ACTIVE)).status).toMatchObject({ phase: 'Pending', reason });
    expect(plan(at(stage, { since: LONG_AGO }), objects, source(ACTIVE)).status).toMatchObject({
      phase: 'Failed',
      reason,
    });
  });

  test('fails if the receiver never confirms the disk', () => {
    const vms = source(ACTIVE, { agent: { transfer: reportIn('yielded') } });
    expect(plan(at('Copying', { since: LONG_AGO }), backupObjects(), vms).status).toMatchObject({
      phase: 'Copying',
      transfer: { stage: 'Sent' },
    });
    expect(plan(at('Sent', { since: LONG_AGO }), backupObjects(), vms).status).toMatchObject({
      phase: 'Failed',
      reason: 'AwaitingConfirmation',
    });
  });

  test('fails if its pod keeps being refused, but not because the controller was down', () => {
    const old = at('Creating', { since: LONG_AGO });
    expect(plan(old, ONLY_CLAIM).step).toBe('createBackupPod');
    const stepError = { step: 'createBackupPod', reason: 'RequestRejected', message: 'quota', since: LONG_AGO };
    expect(plan(backupWith({ ...old.status, stepError }), ONLY_CLAIM)).toMatchObject({
      status: { phase: 'Failed', message: 'quota' },
      step: 'deleteBackupClaim',
    });
  });

  test.each([
    ['NoSpace', backupObjects({ transfer: reportIn('refused', { reason: 'NoSpace' }) }), source(ACTIVE)],
    [
      'Stalled',
      backupObjects(),
      source(ACTIVE, { agent: { transfer: reportIn('rolledBack', { reason: 'Stalled' }) } }),
    ],
    ['ComputeNodeDeleted', backupObjects(), source(ACTIVE, { metadata: { uid: 'another' } })],
  ])('fails with the reason %s', (reason, objects, vms) => {
    const { status } = plan(at('Copying'), objects, vms);
    expect([status.phase, status.reason, status.transfer]).toEqual(['Failed', reason, undefined]);
    expect(status.conditions?.at(-1)).toMatchObject({ type: 'Stalled', reason });
  });

  test.each([
    ['PodLost', ONLY_CLAIM, source(ACTIVE, SAME_POD)],
    ['Interrupted', backupObjects(), source(ACTIVE, { podMetadata: { uid: 'another' } })],
    ['NodeUnreachable', backupObjects(), source(ACTIVE, { instance: { node: 'NotReady' } })],
  ])('starts again after %s, with a new claim and without the freeze of the first attempt', (reason, objects, vms) => {
    const copying = backupWith({ ...at('Copying', { podUid: 'pod' }).status, freezeError: 'No guest agent' });
    const { status } = plan(copying, objects, vms);
    expect(status).toMatchObject({ phase: 'Pending', reason: 'Restarting', restarts: { count: 1, reason } });
    const due = backupWith({ ...status, restarts: { ...status.restarts!, at: LONG_AGO } });
    expect(plan(due, ONLY_CLAIM)).toMatchObject({ status: { transfer: undefined }, step: 'deleteBackupClaim' });
    const cleaned = plan(due, { ...ONLY_CLAIM, claims: [] }).status;
    const next = plan(backupWith(cleaned), { kind: 'none' }).status;
    expect([next.claimName, next.transfer?.id, next.freezeError]).toEqual([`${CLAIM}-1`, 'new', undefined]);
  });

  test('names a dead node instead of the stall that it causes, also after the failure', () => {
    const copying = at('Copying', { podUid: 'pod' });
    const stall = { transfer: reportIn('rolledBack', { reason: 'CopyStalled' }) };
    const stalled = source(ACTIVE, { agent: stall, ...SAME_POD });
    const onDeadNode = { ...backupObjects(), isNodeDown: true };
    expect(plan(copying, onDeadNode, stalled).status.restarts?.reason).toBe('NodeUnreachable');
    const lostVm = source(ACTIVE, { instance: { node: 'Missing' } });
    expect(plan(copying, backupObjects(stall), lostVm).status.restarts?.message).toMatch(
      /runs ComputeNode db, was deleted$/,
    );
    const { status } = plan(copying, backupObjects(), stalled);
    expect(status).toMatchObject({ phase: 'Failed', reason: 'CopyStalled' });
    expect(plan(backupWith(status), onDeadNode).status).toMatchObject({ phase: 'Failed', reason: 'NodeUnreachable' });
    expect(plan(backupWith({ ...status, reason: 'TargetFull' }), onDeadNode).status.reason).toBe('TargetFull');
  });

  test('ignores the report of another attempt, and a cluster that does not respond', () => {
    const other = backupObjects({ transfer: reportIn('accepted', { id: 'earlier' }) });
    for (const cluster of [other, { kind: 'stale' } as const])
      expect(plan(at('Copying'), cluster, source(ACTIVE)).status.transfer).toEqual(transferAt('Copying'));
  });
});

describe('an ended backup', () => {
  test('that failed loses its pod and its claim, and is not tried again', () => {
    const failed: BackupStatus = { ...STARTED, phase: 'Failed', reason: 'NoSpace' };
    expect(plan(backupWith(failed), backupObjects()).step).toBe('deleteBackupPod');
    expect(plan(backupWith(failed), ONLY_CLAIM).step).toBe('deleteBackupClaim');
    expect(plan(backupWith(failed), { ...ONLY_CLAIM, claims: [] })).toMatchObject({
      status: { reason: 'NoSpace', claimName: undefined, transfer: undefined },
      step: undefined,
    });
  });

  test('is Lost without its claim, is not taken again, and recovers with the claim', () => {
    const { status, step } = plan(backupWith(COMPLETED), { ...ONLY_CLAIM, claims: [] });
    expect([status.phase, status.transfer, step]).toEqual(['Lost', undefined, undefined]);
    expect(plan(backupWith(status), ONLY_CLAIM).status.phase).toBe('Completed');
  });

  test.each([
    ['ClusterUnreachable', 'Unknown'],
    ['ClusterNotFound', 'Lost'],
  ])('is not ready with the reason %s', (reason, phase) => {
    const { status } = plan(backupWith(COMPLETED), { kind: 'unreachable', reason, message: 'down' });
    expect([status.phase, status.conditions?.[0]]).toMatchObject([phase, { type: 'Ready', status: 'False', reason }]);
    expect(plan(backupWith(status), MARKED_CLAIM).status.phase).toBe('Completed');
  });

  test.each([
    ['no status', {}, 'db', 'Completed'],
    ['the status of its copy', at('Copying').status, 'db', 'Completed'],
    ['a failure of its own claim', { ...STARTED, phase: 'Failed' as const }, 'db', 'Completed'],
    ['no status, for another VM', {}, 'web', 'Pending'],
  ])('that is restored with %s finds its claim', (_, stored, computeNode, phase) => {
    const found = [
      { cluster: 'local', clusterUid: 'c', claimName: CLAIM, record: { computeNode, completedAt: LONG_AGO } },
    ];
    const observation = { cluster: { kind: 'none' } as const, vms: [], found };
    const { status } = planBackup(backupWith(stored, { uid: 'new' }), observation, {
      nowMs: 0,
      timeoutMs: 0,
      newId: 'new',
    });
    expect([status.phase, status.claimName, status.transfer]).toEqual([
      phase,
      phase === 'Completed' ? CLAIM : undefined,
      undefined,
    ]);
  });

  test('keeps a complete claim, whatever its status says', () => {
    expect(plan(at('Copying'), MARKED_CLAIM).step).toBeUndefined();
  });

  test('whose status was restored deletes only what the new object had created before', () => {
    const restored = backupWith(COMPLETED, { uid: 'another' });
    expect(plan(restored, MARKED_CLAIM).step).toBeUndefined();
    expect(plan(restored, { ...MARKED_CLAIM, claims: [CLAIM, 'backup-monday-another'] }).step).toBe(
      'deleteBackupClaim',
    );
  });

  test('is deleted after its claim, or without it if it is abandoned', () => {
    const unreachable = { kind: 'unreachable', reason: 'ClusterUnreachable', message: 'down' } as const;
    expect(plan(backupWith(COMPLETED, DELETED), ONLY_CLAIM).step).toBe('deleteBackupClaim');
    expect(plan(backupWith(COMPLETED, DELETED), { ...ONLY_CLAIM, claims: [] }).step).toBe('removeBackupFinalizer');
    expect(plan(backupWith(COMPLETED, DELETED), unreachable)).toMatchObject({
      status: { reason: 'DeletionBlocked' },
      step: undefined,
    });
    const abandoned = { ...DELETED, annotations: { [ABANDON_ANNOTATION]: 'true' } };
    expect(plan(backupWith(COMPLETED, abandoned), unreachable).step).toBe('removeBackupFinalizer');
  });
});
