import { expect, test } from 'vitest';
import { LOCK_LABEL } from '../../../crds/api.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import { offsite } from '../../../test/support/fixtures/backup-schedules.ts';
import { listedWorld, worldBackup } from '../../../test/support/fixtures/claim-backups.ts';
import { REPOSITORY_ID, snapshotId } from '../../../test/support/fixtures/repository-listings.ts';
import { FORGET_ANNOTATION, toCompletedStatus } from '../../restic/listed.ts';
import { listBackupWrites, renderBackup } from './backup-writes.ts';
import type { Repository } from './observation.ts';
import { listProtected, listToForget } from './removal.ts';

const REPOSITORY = offsite() as Repository;

const observe = (backups: ComputeNodeBackup[], restores: ComputeNodeBackup[] = []) => ({
  ...{ clusters: [], hasUnreachableCluster: false, pods: [], schedules: [], vms: [] },
  ...{ backups, restores },
});

test.each([
  ['no object', []],
  ['an object of its name that asks for a new backup', [worldBackup(1, {}, {})]],
])("a world's snapshot with %s is listed as a backup of its claim", (_, backups) => {
  const snapshot = listedWorld(1);
  const listing = {
    repositoryId: REPOSITORY_ID,
    total: 1,
    added: [snapshot],
    hasMore: false,
    unreadable: [],
    missing: [],
    forgotten: [],
  };
  expect(listBackupWrites(REPOSITORY, observe(backups), listing)).toMatchObject([
    { kind: 'create', status: { phase: 'Completed', consistency: 'Stopped', snapshot: { world: { name: 'data' } } } },
  ]);
  expect(renderBackup(REPOSITORY, snapshot, 'data-1').spec).toEqual({
    claim: 'data',
    repository: 'offsite',
    snapshot: snapshot.id,
  });
});

test('the newest backup of each world is protected, also of an earlier claim of the same name', () => {
  const earlier = worldBackup(1, {}, toCompletedStatus(listedWorld(1, 'earlier')));
  expect(listProtected(observe([earlier, worldBackup(2), worldBackup(3)]))).toEqual([snapshotId(1), snapshotId(3)]);
});

test.each([
  ['waits', { phase: 'Pending' }, true],
  ['has failed halfway', { phase: 'Failed', startedAt: '2025-01-03T00:00:00Z' }, true],
  ['has completed', { phase: 'Completed' }, false],
])('the source of a restore that %s is kept only if it is still needed', (_, restore, isKept) => {
  const source = worldBackup(1);
  source.metadata.annotations = { [FORGET_ANNOTATION]: snapshotId(1) };
  const restores = [worldBackup(3, { restore: { backup: 'data-1' } }, { restore }, { [LOCK_LABEL]: 'all' })];
  const observation = observe([source, worldBackup(2)], restores);
  expect(listProtected(observation).includes(snapshotId(1))).toBe(isKept);
  expect(listToForget(observation)).toEqual(isKept ? [] : [snapshotId(1)]);
});
