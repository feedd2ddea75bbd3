import { describe, expect, it } from 'vitest';
import { FakeCluster } from '../../test/support/fixtures/fake-cluster.ts';
import { aGameStatefulSet } from '../../test/support/fixtures/stateful-sets.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import { ChangeNotifier } from './change-notifier.ts';

useTestClock('skipping');

const claim = (name: string) => ({ metadata: { name, namespace: 'default' } });

/** Whether deleting this claim wakes a waiting observation of a GameStatefulSet. */
async function wakes(name: string): Promise<boolean> {
  const cluster = new FakeCluster();
  cluster.put('persistentvolumeclaims', claim(name));
  const set = aGameStatefulSet({ volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: {} }] });
  const changes = new ChangeNotifier({ stores: cluster.stores, nowMs: () => 0 }, set);
  try {
    await changes.next(0, AbortSignal.timeout(1_000));
    let isAwake = false;
    const woken = changes.next(1_000, AbortSignal.timeout(5_000)).then(() => {
      isAwake = true;
    });
    cluster.remove('persistentvolumeclaims', name);
    await Promise.resolve();
    const wasWokenByClaim = isAwake;
    // End the wait with a workload change, in case the claim did not.
    cluster.stores.gameStatefulSets.apply('MODIFIED', { ...set, metadata: { ...set.metadata, resourceVersion: '9' } });
    await woken;
    return wasWokenByClaim;
  } finally {
    changes.close();
  }
}

describe('a waiting observation of a GameStatefulSet', () => {
  it.each([
    ['data-lobby-2', true],
    ['logs-lobby-2', false],
    ['data-arena-2', false],
  ])('wakes when claim %s is deleted: %s', async (name, want) => {
    expect(await wakes(name)).toBe(want);
  });
});
