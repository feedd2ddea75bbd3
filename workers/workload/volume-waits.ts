/** Wakes a workload that waits for another owner's pod. The shared store lacks the pods of Deployments and Jobs. */
import type { Ports } from '../../activities/ports.ts';
import { listCachedWorkloads } from '../../activities/workload/kinds.ts';
import { GUARDED_LOCKS } from '../../activities/workload/other-pods.ts';
import { inferPodCreator } from '../../core/pods/adoption.ts';
import { hasWorldLock } from '../../core/pods/world-lock.ts';
import { findCondition } from '../../core/util/conditions.ts';
import { formatLabelSelector } from '../../core/util/label-selector.ts';
import { isControlledBy } from '../../core/util/ownership.ts';
import { SHARED_VOLUME_LABEL } from '../../crds/api.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import type { Unsubscribe } from '../../kubernetes/listeners.ts';
import { pods } from '../../kubernetes/resource-types.ts';
import { ObjectStore } from '../../kubernetes/store.ts';
import type { StoreChange } from '../../kubernetes/store-reader.ts';
import { WatchGroup } from '../../kubernetes/watch-group.ts';
import { hasChanged } from '../dispatch/predicates.ts';
import type { EventQueue } from '../dispatch/work-queue.ts';
import { workloadKey } from './queue-keys.ts';

export function watchVolumeWaits(
  { client, stores }: Pick<Ports, 'client' | 'stores'>,
  queue: Pick<EventQueue, 'enqueue'>,
): Unsubscribe[] {
  const group = new WatchGroup(client);
  const stops = new Map<string | undefined, Unsubscribe>();
  const start = (workload: GameWorkload): Unsubscribe => {
    const { namespace, name, uid } = workload.metadata;
    const wake = (): void => queue.enqueue(workloadKey(workload), 'pods', 'object');
    const onPod = (change: StoreChange<Pod>): void => {
      const stateOf = ({ metadata, status }: Pod): string =>
        `${metadata.deletionTimestamp} ${status?.phase} ${metadata.labels?.[SHARED_VOLUME_LABEL]}`;
      if (!isControlledBy(change.object, workload.metadata) && hasChanged(change, stateOf)) wake();
    };
    const watches = [formatLabelSelector(workload.spec.selector), GUARDED_LOCKS].map((labelSelector) => {
      const store = new ObjectStore<Pod>();
      store.onChange(onPod);
      // The pod may have gone before the watch began.
      void store.waitFor(() => store.isSynced, { timeoutMs: 60_000 }).then(() => stops.has(uid) && wake());
      return group.add(pods, store, { namespace, labelSelector });
    });
    const unsubscribe = stores.pods.onChange((change) => {
      const { object: pod } = change;
      const hadLock = hasWorldLock(change.kind === 'modified' ? change.previous : pod);
      if (pod.metadata.namespace === namespace && (hadLock || inferPodCreator(pod)?.name === name)) onPod(change);
    });
    return () => {
      unsubscribe();
      stops.delete(uid);
      for (const watch of watches) void watch.stop();
    };
  };
  // The watch lasts until the workload is Ready, because a pause can take the wait's place in the conditions.
  const follow = ({ kind, object }: { kind?: string; object: GameWorkload }): void => {
    const { uid } = object.metadata;
    const { conditions = [] } = object.status ?? {};
    if (kind === 'deleted' || findCondition(conditions, 'Ready', 'True')) stops.get(uid)?.();
    else if (!stops.has(uid) && conditions.some(({ reason }) => reason === 'WaitsForVolume'))
      stops.set(uid, start(object));
  };
  for (const object of listCachedWorkloads(stores)) follow({ object });
  const stopAll = (): void => {
    for (const stop of stops.values()) stop();
  };
  return [stores.gameDeployments.onChange(follow), stores.gameStatefulSets.onChange(follow), stopAll];
}
