import { expect, test } from 'vitest';
import { computeNode } from '../../../test/support/fixtures/compute-nodes.ts';
import { repositoryBackup } from '../../../test/support/fixtures/repository-backup.ts';
import {
  type Changes,
  LONG_AGO,
  NOW,
  OPTIONS,
  OUTDATED_NODE,
  scenario,
} from '../../../test/support/fixtures/vm-scenario.ts';
import { TRANSFER_ANNOTATION } from '../../restic/names.ts';
import { findCopyObstacle } from '../backup/active-copy.ts';
import { findObstacle } from '../migration/eligibility.ts';
import { POWER_REQUEST_ANNOTATION } from '../names.ts';
import { planVm } from '../plan.ts';
import { affinityTo } from '../pod/node-affinity.ts';
import { metadataPatch } from '../pod-updates.ts';
import { beginRestore } from './record.ts';

const backup = repositoryBackup(1);
const damaged = repositoryBackup(1);
damaged.status!.snapshot!.problem = 'Damaged';
const ROOT = [{ volume: 'i' }];
const TASK = { task: { id: 't', disks: ROOT } };
const failure = (at: string) => ({ failure: { attempts: 1, at, reason: 'Stalled', message: '' } });
const restorePod = (state: string, metadata: object = {}) => ({
  restorePod: {
    pod: {
      metadata: { annotations: { [TRANSFER_ANNOTATION]: 't' }, ...metadata },
      spec: { affinity: affinityTo('n') },
    },
    report: { state },
  },
});

function restoring(restore: object, changes: Changes = {}) {
  const { vm, pod, instance } = scenario({
    agent: { state: 'provisioning', sequence: 0, bootCount: 0 },
    ...changes,
    instance: { source: { backup, repository: {} }, ...changes.instance },
  });
  vm.status.restore = { ...beginRestore('r', backup)!, ...restore };
  delete pod.metadata.annotations![POWER_REQUEST_ANNOTATION];
  Object.assign(pod.metadata.annotations!, metadataPatch(vm, instance)?.metadata?.annotations);
  return { vm, pod, instance };
}

test.for<[string, object, Changes, string | undefined, string]>([
  ['the pod is prepared', {}, {}, 'restoreVmDisks', 'RestoringBackup'],
  ['another pod has the lock', {}, { agent: { state: 'failed', reason: 'DiskLocked' } }, undefined, 'DiskLocked'],
  [
    'the repository is pruned',
    {},
    { instance: { source: { repository: { status: { task: { removesData: true } } } } } },
    undefined,
    'WaitingForRepository',
  ],
  ['the repository is gone', {}, { instance: { source: {} } }, undefined, 'RepositoryNotFound'],
  [
    'only the backup object is gone',
    {},
    { instance: { source: { repository: {} } } },
    'restoreVmDisks',
    'RestoringBackup',
  ],
  [
    'the snapshot is damaged',
    failure(LONG_AGO),
    { instance: { source: { backup: damaged, repository: {} } } },
    undefined,
    'Damaged',
  ],
  ['the node is outdated', {}, OUTDATED_NODE, undefined, 'AgentOutdated'],
  ['the restic pod is lost', TASK, {}, undefined, 'RestoreFailed'],
  ['the backoff is over', failure(LONG_AGO), {}, 'restoreVmDisks', 'RestoreFailed'],
  ['a restic pod has no stored task', {}, { instance: restorePod('running') }, 'deleteVmRestorePod', 'RestoringBackup'],
  [
    'the restic pod still terminates',
    { disks: ROOT },
    { instance: restorePod('succeeded', { deletionTimestamp: NOW }) },
    undefined,
    'RestoringBackup',
  ],
  ['all disks are in place', { disks: ROOT }, {}, 'completeVmRestore', 'RestoringBackup'],
])('when %s', ([, restore, changes, step, reason]) => {
  const { vm, pod, instance } = restoring(restore, changes);
  expect(planVm(vm, instance, OPTIONS)).toMatchObject({ step, status: { reason } });
  expect(pod.metadata.annotations![POWER_REQUEST_ANNOTATION]).toBeUndefined();
});

test('the success of another task restores nothing', () => {
  const { vm, instance } = restoring({ task: { id: 'later', disks: ROOT } }, { instance: restorePod('succeeded') });
  expect(planVm(vm, instance, OPTIONS).status.restore?.disks).toBeUndefined();
});

test('a deleted VM keeps its disk until the restic pod is gone', () => {
  const metadata = { deletionTimestamp: NOW };
  const { vm, instance } = restoring(TASK, {
    metadata,
    instance: { pod: undefined, ...restorePod('running', metadata) },
  });
  expect(planVm(vm, instance, OPTIONS).step).toBeUndefined();
  expect(planVm(vm, { ...instance, restorePod: undefined }, OPTIONS).step).toBe('releaseVm');
});

test('moves and backups wait for the restore', () => {
  const { vm, instance } = restoring(TASK);
  expect(findObstacle(vm, instance)?.reason).toBe('WaitingForGuest');
  expect(findCopyObstacle(vm, instance, 'Source')?.reason).toBe('ComputeNodeNotReady');
});

test('a good snapshot is pinned once', () => {
  const vm = computeNode('copy', { image: { backup: 'db-1' } });
  const pinned = [damaged, backup, repositoryBackup(2)].map((each) => {
    vm.status = planVm(vm, { kind: 'unplaced', source: { backup: each } }, OPTIONS).status;
    return vm.status.restore?.backup;
  });
  expect(pinned).toEqual([undefined, 'db-1', 'db-1']);
});
