import { expect, onTestFinished, test, vi } from 'vitest';
import type { ClusterRef } from '../../activities/release/clusters/types.ts';
import { releaseClusterIndexes } from '../../activities/release/ports.ts';
import type { MemberObject } from '../../core/release/types.ts';
import type { Release } from '../../crds/release/release.ts';
import { ObjectStore } from '../../kubernetes/store.ts';
import { warnAboutMisconfigured } from './misconfigured-warnings.ts';

test('warns once about a workload whose Release is in another namespace and does not reach it', () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const releases = new ObjectStore<Release>({ clusterIndexes: releaseClusterIndexes });
  const spec = {
    clusters: [
      { name: 'a', namespace: 'reached' },
      { name: 'b', namespace: 'wrong' },
    ],
  };
  releases.apply('ADDED', { metadata: { namespace: 'games', name: 'shards' }, spec } as Release);
  const store = new ObjectStore<MemberObject>();
  for (const [namespace, release] of Object.entries({
    games: 'shards',
    reached: 'shards',
    wrong: 'shards',
    edge: 'remote',
  })) {
    const metadata = { namespace, name: 'a', uid: namespace, labels: { 'holdfast.dev/release': release } };
    store.apply('ADDED', { metadata } as never);
  }
  // The Release also names the namespace `wrong`, where its kubeconfig can read nothing.
  const members = (namespace?: string) =>
    namespace === 'reached' ? [{ object: store.get({ namespace, name: 'a' }) }] : [];
  const memberClusters = { get: ({ remote }: ClusterRef) => ({ members: () => members(remote?.namespace) }) } as never;
  const record = vi.fn();
  const stop = warnAboutMisconfigured({ releases, memberClusters, recorder: { record } as never }, [store]);
  vi.advanceTimersByTime(30_000);
  expect(record).not.toHaveBeenCalled();
  vi.advanceTimersByTime(300_000);
  stop();
  expect(record.mock.calls).toMatchObject([[{ reason: 'LeftOutOfRelease', regarding: { namespace: 'wrong' } }]]);
});
