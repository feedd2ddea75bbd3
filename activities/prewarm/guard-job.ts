/** Reads and writes the prewarm progress of a PlayerGuard. */
import { findGuardJob } from '../../core/prewarm/guard-job.ts';
import { canonicalJson } from '../../core/util/canonical-json.ts';
import { playerGuards } from '../../kubernetes/resource-types.ts';
import { FENCE_WAIT_MS } from '../workload/store-fence.ts';
import type { PrewarmPorts, StoredJob } from './ports.ts';
import type { PrewarmKey } from './types.ts';

export function getGuardJob({ client, guards, nowMs }: PrewarmPorts, key: PrewarmKey): StoredJob | undefined {
  const guard = guards.get(key);
  const found = guard && findGuardJob(guard, nowMs());
  if (guard === undefined || found === undefined) return undefined;
  return {
    ...found,
    subject: guard,
    async save(next, signal) {
      if (canonicalJson(next) === canonicalJson(found.progress)) return;
      const { metadata } = await client.replaceStatus(playerGuards, found.toGuard(next), { signal });
      await guards.in(key.namespace).whenReached(metadata.resourceVersion ?? '0', { timeoutMs: FENCE_WAIT_MS, signal });
    },
  };
}
