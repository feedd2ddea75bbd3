/**
 * The leader's loop over the pods of game workloads and guards. It looks at a pod when that or its surroundings change, and
 * hands it to each duty that has work. A duty has its own queue, so a slow review or a refused write delays no countdown.
 */
import { listControlled } from '../../activities/ports.ts';
import { isDeletedWithPods } from '../../core/admission/requests.ts';
import { formatErrorLine } from '../../core/errors.ts';
import { describeSteps } from '../../core/game-stop/hook-step.ts';
import { getLifecycleHookType } from '../../core/hooks/new-hook-run.ts';
import { listEvictingTaints } from '../../core/pods/node-taints.ts';
import { holdsUpDrains } from '../../core/pods/protected.ts';
import { POD_UID_LABEL } from '../../core/well-known-keys.ts';
import type { GameWorkload, WorkloadOrGuard } from '../../crds/game-workload.ts';
import type { Node, Pod } from '../../crds/kubernetes.ts';
import { hasChanged } from '../dispatch/predicates.ts';
import { findWorkload, getServer, type ServerPorts } from '../players/servers.ts';
import { type Key, ReconcileLoop, type Reconciler } from '../reconcile-loop.ts';

/** Finds what no event reports: the passing of time, a cordon, and a change of the webhook's reach. */
const RESYNC_MS = 5_000;

export interface CachedServer {
  pod: Pod;
  workload?: WorkloadOrGuard;
  node?: Node;
}

export interface Duty extends Pick<Reconciler, 'failureMessage' | 'concurrency' | 'isUrgent'> {
  delayMs?: number;
  /** Asked for every pod at each resync, so it must be cheap for a settled one. */
  hasWork(server: CachedServer): boolean;
  /** A resync does not shorten the wait that this returns. An event does. */
  perform(server: CachedServer, signal: AbortSignal): ReturnType<Reconciler['reconcile']>;
}

type LoopPorts = ServerPorts & Pick<Reconciler, 'log'> & { isStandby(): boolean };

function findServer(ports: LoopPorts, { namespace, uid }: Partial<Key>): CachedServer | undefined {
  const pod = ports.isStandby() ? undefined : getServer(ports, namespace, uid);
  const node = ports.stores.nodes.get({ name: pod?.spec.nodeName ?? '' });
  return pod && { pod, workload: findWorkload(ports, pod), node };
}

export async function performDuty(ports: LoopPorts, duty: Duty, key: Key, signal: AbortSignal) {
  const server = findServer(ports, key);
  return (server && duty.hasWork(server) && (await duty.perform(server, signal))) || undefined;
}

/** Returns the function that ends the leader's term. */
export function watchServers(ports: LoopPorts, duties: readonly Duty[]): () => void {
  const { stores, guardStores, log } = ports;
  const podStores = guardStores ? [stores.pods, guardStores.pods] : [stores.pods];
  const queues = duties.map((duty) => ({
    duty,
    queue: new ReconcileLoop({ ...duty, log, reconcile: (key, signal) => performDuty(ports, duty, key, signal) }),
  }));
  const visit = (key: Partial<Key>, how: 'add' | 'addIfAbsent' = 'add'): void => {
    const server = findServer(ports, key);
    if (server === undefined) return;
    for (const { duty, queue } of queues.filter(({ duty }) => duty.hasWork(server))) {
      if (duty.delayMs === undefined) queue[how](server.pod.metadata);
      else queue.addAfter(server.pod.metadata, duty.delayMs);
    }
  };
  const listPods = (): Pod[] => podStores.flatMap((store) => store.list());
  const subscriptions = [
    ...podStores.map((store) => store.onChange(({ object }) => visit(object.metadata))),
    stores.hookRuns.onChange((change) => {
      const { namespace, labels } = change.object.metadata;
      if (
        getLifecycleHookType(change.object) &&
        hasChanged(change, ({ status }) => `${status?.phase} ${describeSteps(status)}`)
      )
        visit({ namespace, uid: labels?.[POD_UID_LABEL] });
    }),
    ...[stores.gameDeployments, stores.gameStatefulSets].map((store) =>
      store.onChange((change) => {
        if ([isDeletedWithPods, holdsUpDrains].some((test) => hasChanged<GameWorkload>(change, test)))
          for (const { metadata } of listControlled(stores.pods, change.object)) visit(metadata);
      }),
    ),
    stores.nodes.onChange((change) => {
      if (change.kind === 'modified' && hasChanged(change, (node) => listEvictingTaints(node).length))
        for (const { metadata, spec } of listPods()) if (spec.nodeName === change.object.metadata.name) visit(metadata);
    }),
  ];
  const resync = (): void => {
    try {
      for (const { metadata } of listPods()) visit(metadata, 'addIfAbsent');
    } catch (error) {
      log.warn({ problem: formatErrorLine(error) }, 'failed to check the servers; retrying');
    }
  };
  const timer = setInterval(resync, RESYNC_MS);
  resync();
  return () => {
    clearInterval(timer);
    for (const unsubscribe of subscriptions) unsubscribe();
    for (const { queue } of queues) void queue.stop();
  };
}
