import { describe, expect, test } from 'vitest';
import type { BackupStatus } from '../../../crds/compute/compute-node-backup.ts';
import { backupWith } from '../../../test/support/fixtures/backups.ts';
import { LONG_AGO, NOW, scenario } from '../../../test/support/fixtures/vm-scenario.ts';
import type { ObservedRepository } from '../../restic/queue.ts';
import { findUnsavedBackup } from './last-backup.ts';
import type { ObservedVm } from './observation.ts';
import { planBackup } from './plan.ts';

const DELETED = { phase: 'Failed', reason: 'ComputeNodeDeleted', transfer: undefined };
const REPOSITORY = {
  object: { spec: {}, status: { phase: 'Ready', listedAt: LONG_AGO } },
  isKnownIn: () => true,
  hasDefaultClass: () => false,
  running: [],
  queued: [],
} as unknown as ObservedRepository;

function vmWith(uid: string, status: object = {}, creationTimestamp = LONG_AGO): ObservedVm {
  const { vm, instance } = scenario({
    metadata: { uid, creationTimestamp },
    instance: { claims: [] },
  });
  Object.assign(vm.status, { rootSizeGiB: 10 }, status);
  return { vm, instance };
}

describe.each([
  ['a claim', undefined],
  ['a repository', REPOSITORY],
])('a backup in %s', (_, repository) => {
  const plan = (status: BackupStatus, ...vms: ObservedVm[]): BackupStatus =>
    planBackup(
      backupWith(status),
      { cluster: { kind: 'none' }, vms, repository },
      { nowMs: Date.parse(NOW), timeoutMs: 300_000, newId: 'new' },
    ).status;

  test('that has waited for one VM is taken from that, and from no later one', () => {
    const waiting = plan({}, vmWith('first', { bootCount: 0 }));
    expect(waiting).toMatchObject({ reason: 'NeverBooted', computeNodeUid: 'first' });
    expect(plan(waiting, vmWith('first')).transfer?.computeNodeUid).toBe('first');
    expect(plan(waiting, vmWith('later'))).toMatchObject({ ...DELETED, computeNodeUid: 'first' });
    expect(plan(waiting)).toMatchObject(DELETED);
  });

  test('that has never had a VM takes the first one', () => {
    expect(plan(plan({}), vmWith('first')).transfer?.computeNodeUid).toBe('first');
  });

  test('that an earlier release began is not taken from a VM that is younger than that attempt', () => {
    expect(plan({ startedAt: LONG_AGO }, vmWith('later', {}, NOW))).toMatchObject(DELETED);
    expect(plan({ startedAt: NOW }, vmWith('first')).transfer?.computeNodeUid).toBe('first');
  });
});

test.for([
  ['uid-db', 'monday'],
  ['earlier', undefined],
] as const)('the failed backup of VM %s keeps the disk of a deleted VM: %s', ([computeNodeUid, expected]) => {
  const { vm } = scenario({ metadata: { creationTimestamp: LONG_AGO, deletionTimestamp: NOW } });
  const conditions = [{ type: 'Stalled', status: 'True' as const, lastTransitionTime: NOW }];
  const failed = backupWith({ phase: 'Failed', computeNodeUid, conditions }, { creationTimestamp: LONG_AGO });
  expect(findUnsavedBackup(vm, { backups: { offering: [], atDeletion: [failed] } })?.metadata.name).toBe(expected);
});
