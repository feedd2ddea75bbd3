/** Knows when this replica first saw the kubelet's answer to a delivery. The condition has whole seconds, of the node's clock. */
import { imagePatchOf } from '../../core/pods/in-place/state.ts';
import { conditionOf } from '../../core/pods/predicates.ts';
import { deleteExpired } from '../../core/util/expiry.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import type { StoreReader } from '../../kubernetes/store-reader.ts';

/** A pod that is still waiting then, as for its players, only waits for its files once more. */
const KEEP_MS = 60_000;

export function trackSyncTimes(pods: StoreReader<Pod>, nowMs: () => number): (pod: Pod) => number {
  /** Oldest first. */
  const times = new Map<string, number>();
  const findSinceMs = (pod: Pod): number => {
    deleteExpired(times, nowMs() - KEEP_MS);
    const key = [pod.metadata.uid, imagePatchOf(pod)?.delivery?.untilMs, conditionOf(pod, 'Ready')?.reason].join();
    return times.getOrInsert(key, nowMs());
  };
  pods.onChange(({ object: pod }) => {
    if (conditionOf(pod, 'Ready')?.status === 'False' && imagePatchOf(pod)?.delivery?.awaitsSync) findSinceMs(pod);
  });
  return findSinceMs;
}
