/**
 * The leader finishes the removals of core/admission/requests.ts. It repeats the admission server's review, and deletes the
 * pod once that allows it. It needs neither Temporal nor the webhooks.
 */
import { findController, listControlled, type RecorderPorts } from '../../activities/ports.ts';
import { getCachedController } from '../../activities/workload/kinds.ts';
import { isDeletedWithPods, isRestartRequested } from '../../core/admission/requests.ts';
import { isGuarded } from '../../core/guards/select.ts';
import { findLongerGrace } from '../../core/pods/grace-period.ts';
import { findTaintEvictionMs, listEvictingTaints } from '../../core/pods/node-taints.ts';
import { isActive } from '../../core/pods/predicates.ts';
import { holdsUpDrains } from '../../core/pods/protected.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { recordEvent } from '../../kubernetes/event-recorder.ts';
import { pods } from '../../kubernetes/resource-types.ts';
import type { PodRemovalPorts } from '../admission/judge-stop.ts';
import { reviewRemoval } from '../admission/pod-removal.ts';
import { hasChanged } from '../dispatch/predicates.ts';
import { getServer, type ServerPorts } from '../players/servers.ts';
import { type Key, type Requeue, startLoop } from '../reconcile-loop.ts';

/** Changes of the pod and its HookRun come at once. This is for claims and results that expire, and is below their validity. */
const REPEAT_MS = 20_000;
const CONCURRENT_REVIEWS = 16;

export type RemovalPorts = PodRemovalPorts & ServerPorts & Pick<RecorderPorts, 'recorder'> & { isStandby(): boolean };

/** Returns the function that ends the leader's term. */
export function finishRemovals(ports: RemovalPorts): () => void {
  const { stores, guardStores } = ports;
  const podStores = guardStores ? [stores.pods, guardStores.pods] : [stores.pods];
  const keysOf = (servers: readonly Pod[]): Key[] =>
    servers.flatMap((pod) => (findDueMs(ports, pod) < Number.POSITIVE_INFINITY ? pod.metadata : []));
  const list = (): Key[] => podStores.flatMap((store) => keysOf(store.list()));
  return startLoop({
    log: ports.log,
    failureMessage: 'failed to finish the removal of a pod; retrying',
    concurrency: CONCURRENT_REVIEWS,
    resyncMs: REPEAT_MS,
    isEnabled: () => !ports.isStandby(),
    list,
    watch: ({ add }) => [
      ...podStores.flatMap((store) => [
        store.onChange(({ object }) => keysOf([object]).forEach(add)),
        stores.hookRuns.onChange((change) => {
          const pod = hasChanged(change, ({ status }) => status?.phase) && findController(store, change.object);
          if (pod) keysOf([pod]).forEach(add);
        }),
      ]),
      ...[stores.gameDeployments, stores.gameStatefulSets].map((store) =>
        store.onChange((change) => {
          if (hasChanged<GameWorkload>(change, isDeletedWithPods))
            keysOf(listControlled(stores.pods, change.object)).forEach(add);
        }),
      ),
      stores.nodes.onChange((change) => {
        if (change.kind === 'modified' && hasChanged(change, (node) => listEvictingTaints(node).length))
          list().forEach(add);
      }),
    ],
    reconcile: (key, signal) => finishRemoval(ports, key, signal),
  });
}

/** From when the caches show a request. The task player-guards turns the deletion of a guarded pod's owner into one to restart. */
function findDueMs({ stores }: RemovalPorts, pod: Pod): number {
  const workload = getCachedController(stores, pod);
  if (!isActive(pod) || (workload === undefined && !isGuarded(pod))) return Number.POSITIVE_INFINITY;
  if (isRestartRequested(pod)) return 0;
  // Kubernetes removes the other pods itself.
  if (workload !== undefined && !holdsUpDrains(workload)) return Number.POSITIVE_INFINITY;
  if (workload !== undefined && isDeletedWithPods(workload)) return 0;
  return findTaintEvictionMs(pod, stores.nodes.get({ name: pod.spec.nodeName ?? '' }));
}

export async function finishRemoval(ports: RemovalPorts, key: Key, signal: AbortSignal): Promise<Requeue> {
  const { namespace = '', name, uid } = key;
  const cached = getServer(ports, namespace, uid);
  const dueInMs = cached === undefined ? Number.POSITIVE_INFINITY : findDueMs(ports, cached) - ports.nowMs();
  if (dueInMs > 0) return dueInMs < REPEAT_MS ? { afterMs: dueInMs } : undefined;
  const { response, pod } = await reviewRemoval(
    ports,
    { namespace, name, uid, kind: 'stored', isDryRun: false },
    signal,
  );
  if (pod === undefined) return undefined;
  const record = (type: 'Normal' | 'Warning', reason: string, message: string): void =>
    recordEvent(ports.recorder, { ...pod, apiVersion: 'v1', kind: 'Pod' }, 'Stop', { type, reason, message });
  if (!response.allowed) return void record('Normal', 'RemovalWaiting', response.message);
  const workload = getCachedController(ports.stores, pod);
  const gracePeriodSeconds = workload && findLongerGrace(workload, pod);
  const options = { uid, resourceVersion: pod.metadata.resourceVersion, gracePeriodSeconds, signal };
  const failure = await ports.client.delete(pods, key, options).then(
    () => undefined,
    (error: unknown) => error,
  );
  // The pod may have been claimed or orphaned since the review. That change brings the next one.
  if (isApiError(failure, 'conflict', 'notFound')) return undefined;
  // After any other failure, the deletion may have been applied.
  if (response.warning !== undefined) record('Warning', 'RemovedWithWarning', response.warning);
  if (failure !== undefined) throw failure;
  return undefined;
}
