/**
 * The leader keeps the Services of `spec.serviceTemplate`, and writes the condition `AddressMissing`. It needs no Temporal.
 * The key is a namespace, because its workloads share their port numbers.
 */
import { listControlled, type RecorderPorts } from '../../activities/ports.ts';
import {
  getCachedController,
  listCachedWorkloads,
  listCachedWorkloadsIn,
  workloadTypeOf,
} from '../../activities/workload/kinds.ts';
import { isOwnService, SERVICE_KIND_LABEL, SERVICE_WORKLOAD_LABEL } from '../../core/pods/own-service.ts';
import { isActive } from '../../core/pods/predicates.ts';
import { chooseProblem, FLEET_PENDING_MS, planServices, type ServiceProblem } from '../../core/services/plan.ts';
import { PortAllocator } from '../../core/services/ports.ts';
import { isSuspended } from '../../core/suspension.ts';
import { controllerOf } from '../../core/util/ownership.ts';
import {
  ADDRESS_CONDITION,
  findAddressCondition,
  updateLeaderCondition,
} from '../../core/workload/status/leader-conditions.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Service } from '../../crds/gateway.ts';
import type { KubernetesObject, Pod } from '../../crds/kubernetes.ts';
import { recordWarning } from '../../kubernetes/event-recorder.ts';
import type { Unsubscribe } from '../../kubernetes/listeners.ts';
import type { StoreChange, StoreReader } from '../../kubernetes/store-reader.ts';
import { hasChanged } from '../dispatch/predicates.ts';
import { type Key, type Queue, type Requeue, startLoop } from '../reconcile-loop.ts';
import { workloadProjection } from '../workload/projections.ts';
import { holdBackEdits } from './edits.ts';
import { ServiceWriter } from './writer.ts';

interface ServicePorts
  extends Pick<RecorderPorts, 'client' | 'stores' | 'recorder' | 'nowMs' | 'log' | 'queryPlayers'> {
  own: StoreReader<Service>;
  /** All other Services. */
  others: StoreReader<Service>;
  isStandby(): boolean;
}

const MERGE_MS = 200;
const CONCURRENT_NAMESPACES = 4;
const CACHE_WAIT: Requeue = { afterMs: 1_000 };

const keyOf = ({ metadata: { namespace = '' } }: KubernetesObject): Key => ({ namespace, name: namespace });

const isConcerned = (workload: GameWorkload | undefined): boolean =>
  workload !== undefined && (workload.spec.serviceTemplate ?? findAddressCondition(workload)) !== undefined;

/** Returns the function that stops it. */
export function keepServices(ports: ServicePorts): () => void {
  const writer = new ServiceWriter(ports);
  return startLoop({
    log: ports.log,
    failureMessage: 'cannot write the Services of spec.serviceTemplate; retrying',
    concurrency: CONCURRENT_NAMESPACES,
    isUrgent: true,
    // The resync only reads caches. It retries refused and waiting writes, and finds a fleet's Services that stay pending.
    resyncMs: FLEET_PENDING_MS,
    list: () => [...listCachedWorkloads(ports.stores).filter(isConcerned), ...ports.own.list()].map(keyOf),
    watch: (queue) => watch(ports, queue),
    reconcile: ({ name }, signal) => syncNamespace(ports, writer, name, signal),
  });
}

function watch({ stores, own }: ServicePorts, queue: Queue): Unsubscribe[] {
  const add = (object: KubernetesObject): void => queue.addAfter(keyOf(object), MERGE_MS);
  const onWorkload = (change: StoreChange<GameWorkload>): void => {
    const isRelevant = isConcerned(change.object) || (change.kind === 'modified' && isConcerned(change.previous));
    if (isRelevant && hasChanged(change, workloadProjection)) add(change.object);
  };
  const onPod = (change: StoreChange<Pod>): void => {
    const pod = change.object;
    if (!hasChanged(change, (each) => `${each.metadata.uid} ${isActive(each)} ${controllerOf(each)?.uid}`)) return;
    if (own.get(pod.metadata) !== undefined || isConcerned(getCachedController(stores, pod))) add(pod);
  };
  return [
    stores.gameDeployments.onChange(onWorkload),
    stores.gameStatefulSets.onChange(onWorkload),
    stores.pods.onChange(onPod),
    own.onChange(({ object }) => add(object)),
  ];
}

const idOf = ({ kind, metadata }: GameWorkload): string => `${kind}/${metadata.name}`;

const workloadIdOf = ({ metadata: { labels = {} } }: Service): string =>
  `${labels[SERVICE_KIND_LABEL]}/${labels[SERVICE_WORKLOAD_LABEL]}`;

async function syncNamespace(
  ports: ServicePorts,
  writer: ServiceWriter,
  namespace: string,
  signal: AbortSignal,
): Promise<Requeue> {
  const { stores, own, others } = ports;
  if (ports.isStandby()) return undefined;
  // What a cache lacks would be deleted, or its port given twice.
  const caches = [own, others, stores.pods, stores.gameDeployments, stores.gameStatefulSets];
  if (!caches.every((cache) => cache.in(namespace).isFresh()) || !writer.isCached(namespace)) return CACHE_WAIT;
  const workloads = new Map(listCachedWorkloadsIn(stores, namespace).map((each) => [idOf(each), each]));
  const services = Map.groupBy(own.in(namespace).list().filter(isOwnService), workloadIdOf);
  const shared = {
    allocator: new PortAllocator(own.in(namespace).list()),
    findPod: (name: string) => stores.pods.get({ namespace, name }),
    isNameTaken: (name: string) => (own.get({ namespace, name }) ?? others.get({ namespace, name })) !== undefined,
    nowMs: ports.nowMs(),
  };
  const syncs = [...new Set([...workloads.keys(), ...services.keys()])].map(async (id) => {
    const workload = workloads.get(id);
    if (workload !== undefined && isSuspended(workload.metadata)) return;
    const pods = workload === undefined ? [] : listControlled(stores.pods, workload);
    const { writes, problems } = planServices({ ...shared, workload, pods, services: services.get(id) ?? [] });
    const { due, waits } = workload ? await holdBackEdits(ports, workload, writes) : { due: writes, waits: [] };
    const refusals = await writer.send(due, workload?.metadata.generation, signal);
    if (workload) await report(ports, workload, chooseProblem([...refusals, ...waits, ...problems]), signal);
  });
  // The next pass must not begin while a write of this one is in flight.
  await Promise.allSettled(syncs);
  await Promise.all(syncs);
  return undefined;
}

async function report(
  { client, recorder, nowMs }: ServicePorts,
  workload: GameWorkload,
  problem: ServiceProblem | undefined,
  signal: AbortSignal,
): Promise<void> {
  const conditions = updateLeaderCondition(workload, ADDRESS_CONDITION, problem, nowMs());
  if (conditions === undefined) return;
  const next = { ...workload, status: { ...workload.status, conditions } } as GameWorkload;
  await client.replaceStatus(workloadTypeOf(workload.kind), next, { signal });
  if (problem && problem.reason !== 'ServicePending' && problem.reason !== findAddressCondition(workload)?.reason)
    recordWarning(recorder, workload, 'Expose', problem);
}
