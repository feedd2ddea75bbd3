/** An edit of a ConfigMap raises no generation, so the workload alone does not show that its status is behind. */
import { listStatusContents } from '../../../core/config-maps/sources.ts';
import type { WorkloadView } from '../workload/view.ts';
import { isConfigured, isUnsettled, type LiveContents, withLiveConfig } from './live.ts';

/** The leader learns of an edit through a watch. */
export const NOTICE_MS = 3_000;

/**
 * The result says whether the status covers the edits from before its first call. Where the ConfigMaps cannot prove that,
 * `hasWaited` decides.
 */
export function trackCatchUp(
  readLive: (workload: WorkloadView) => Promise<LiveContents>,
  hasWaited: () => boolean,
): (workload: WorkloadView) => Promise<boolean> {
  let hasCaughtUp = false;
  return async (workload) => {
    if (hasCaughtUp || !isConfigured(workload)) return true;
    if (isUnsettled(workload)) return false;
    const expected = withLiveConfig(workload, await readLive(workload), []);
    const problem = workload.status?.config?.problem;
    const hashes = new Map(listStatusContents(expected.status?.config).map(({ configMap, hash }) => [configMap, hash]));
    // A problem can be one that only the leader has, such as a full quota.
    const isProven = expected !== workload && problem === undefined;
    hasCaughtUp =
      listStatusContents(workload.status?.config).every(
        ({ configMap, hash }) => !hash || hash === hashes.get(configMap),
      ) &&
      (isProven || hasWaited());
    return hasCaughtUp;
  };
}
