/** The kubelet removes a pod right after the status that shows how its game ended, so only a listener is sure to see that. */
import { type EndedPod, judgeEnd } from '../../core/pods/game-end.ts';
import { isTerminating } from '../../core/pods/predicates.ts';
import { hasWorld } from '../../core/pods/worlds.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import type { Unsubscribe } from '../../kubernetes/listeners.ts';
import type { StoreReader } from '../../kubernetes/store-reader.ts';

/** Time for a reader to store the verdict, also after a short outage. */
const KEEP_MS = 900_000;

export interface EndedPods {
  list(namespace: string | undefined): EndedPod[];
  /** An end before this time was missed. */
  sinceMs: number;
  stop: Unsubscribe;
}

export function rememberEndedPods(
  store: StoreReader<Pod>,
  sinceMs: number,
  findRollout: (pod: Pod) => string | undefined,
): EndedPods {
  const ended = new Map<string | undefined, EndedPod>();
  const remember = (pod: Pod): void => {
    const { uid } = pod.metadata;
    if (!isTerminating(pod) || !hasWorld(pod) || judgeEnd(pod) === undefined) return;
    if (!ended.has(uid)) setTimeout(() => ended.delete(uid), KEEP_MS).unref();
    ended.set(uid, { pod, rollout: ended.get(uid)?.rollout ?? findRollout(pod) });
  };
  store.list().forEach(remember);
  return {
    list: (namespace) => [...ended.values().filter(({ pod }) => pod.metadata.namespace === namespace)],
    sinceMs,
    stop: store.onChange(({ object }) => remember(object)),
  };
}
