import { beforeEach, expect, test, vi } from 'vitest';
import type { KubernetesObject } from '../crds/kubernetes.ts';
import { ObjectStore } from '../kubernetes/store.ts';
import { MAX_SYNC_STALL_MS, whenSynced } from './caches.ts';

const OBJECT = { metadata: { name: 'a', uid: 'a', resourceVersion: '1' } };

beforeEach(() => {
  vi.useFakeTimers();
  return () => vi.useRealTimers();
});

/** Runs `step` on the second of two stores for three times the stall limit. Then both complete their lists. */
async function syncWith(step: (store: ObjectStore<KubernetesObject>) => void): Promise<string> {
  const stores = [new ObjectStore(), new ObjectStore()];
  const outcome = whenSynced(stores).then(() => 'synced', String);
  for (let round = 0; round < 6; round += 1) {
    step(stores[1]!);
    await vi.advanceTimersByTimeAsync(MAX_SYNC_STALL_MS / 2);
  }
  for (const store of stores) store.replace([], '1');
  return outcome;
}

test('waits for as long as objects keep arriving', async () => {
  expect(await syncWith((store) => store.stage(OBJECT))).toBe('synced');
});

test('fails if nothing arrives', async () => {
  expect(await syncWith(() => undefined)).toContain('made no progress for 120 s');
});

test('fails if a list keeps starting over', async () => {
  const outcome = await syncWith((store) => {
    store.markListStarted();
    store.stage(OBJECT);
  });
  expect(outcome).toContain('made no progress for 120 s');
});
