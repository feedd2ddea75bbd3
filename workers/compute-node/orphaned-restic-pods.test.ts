import { expect, onTestFinished, test, vi } from 'vitest';
import { ClusterCache } from '../../activities/compute-node/clusters/cache.ts';
import { BACKUP_LABEL } from '../../core/restic/names.ts';
import { REPOSITORY_LABEL, RESTORES_LABEL } from '../../core/restic/protocol.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import type { ObjectRef } from '../../kubernetes/resource-types.ts';
import { ObjectStore } from '../../kubernetes/store.ts';
import { apiError } from '../../test/support/fixtures/fake-cluster.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import { deleteOrphanedResticPods } from './orphaned-restic-pods.ts';

useTestClock('manual');

test.for([
  ['an ended backup without its object', { [BACKUP_LABEL]: 'gone' }, 'Succeeded', true],
  ['a restore that never started and has no VM', { [RESTORES_LABEL]: 'gone' }, 'Pending', true],
  ['a backup without its object that still runs', { [BACKUP_LABEL]: 'gone' }, 'Running', false],
  ['a backup that the cache does not have yet', { [BACKUP_LABEL]: 'new' }, 'Pending', false],
  ['a namespace that is not served', { [BACKUP_LABEL]: 'gone' }, 'Succeeded', false, ['other']],
  ["a repository's own task", {}, 'Succeeded', false],
] as const)('the pod of %s', async ([, labels, phase, isDeleted, served]) => {
  const cache = new ClusterCache(served);
  const metadata = { namespace: 'team', name: 'restic', uid: 'uid', resourceVersion: '1' };
  const pod: Pod = {
    metadata: { ...metadata, labels: { ...labels, [REPOSITORY_LABEL]: 'offsite' } },
    spec: { containers: [] },
    status: { phase },
  };
  cache.pods.replace([pod], '1');
  const empty = new ObjectStore();
  empty.replace([], '1');
  const restic = { delete: vi.fn() };
  const get = async (_type: unknown, { name }: ObjectRef) => {
    if (name !== 'new') throw apiError('notFound', name);
    return { metadata: { name } };
  };
  const clusters = { list: () => [{ connection: { cache, restic, isFresh: () => true } }] };
  const log = { info() {}, warn: vi.fn() };
  onTestFinished(
    deleteOrphanedResticPods({ client: { get }, log, clusters, computeNodes: empty, backups: empty } as never),
  );
  await vi.advanceTimersByTimeAsync(1000);
  expect([restic.delete.mock.calls.length, log.warn.mock.calls]).toEqual([Number(isDeleted), []]);
});
