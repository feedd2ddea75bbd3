/** Waits for the first list of each store. A large cluster may take long, so only a lack of progress is an error. */

import { UserFacingError } from '../core/errors.ts';
import type { KubernetesObject } from '../crds/kubernetes.ts';
import type { StoreReader } from '../kubernetes/store-reader.ts';

export const MAX_SYNC_STALL_MS = 120_000;
const POLL_INTERVAL_MS = 1_000;

/** @throws UserFacingError if no store makes progress for MAX_SYNC_STALL_MS. @throws the signal's reason. */
export async function whenSynced(stores: StoreReader<KubernetesObject>[], signal?: AbortSignal): Promise<void> {
  let furthest = 0;
  let deadline = performance.now() + MAX_SYNC_STALL_MS;
  for (const store of stores) {
    while (!(await store.waitFor(() => store.isSynced, { timeoutMs: POLL_INTERVAL_MS, signal }))) {
      // A list that keeps failing partway restarts its count, so it does not pass for progress.
      const listed = stores.reduce((sum, { listedCount }) => sum + listedCount, 0);
      if (listed > furthest) deadline = performance.now() + MAX_SYNC_STALL_MS;
      furthest = Math.max(furthest, listed);
      if (performance.now() >= deadline)
        throw new UserFacingError(
          `The caches did not sync, and made no progress for ${MAX_SYNC_STALL_MS / 1000} s: see the log above`,
        );
    }
  }
}
