/** The leader adds and removes the finalizer of core/deletion/finalizer.ts, and says why a workload's deletion waits. It needs no Temporal. */
import type { RecorderPorts } from '../../activities/ports.ts';
import { getCachedController, listCachedWorkloadsIn, workloadTypeOf } from '../../activities/workload/kinds.ts';
import { hasFinalizer, LINGER_MS, setFinalizer, wantsFinalizer } from '../../core/deletion/finalizer.ts';
import { listBehind, planHeldLabel } from '../../core/deletion/services.ts';
import { buildDeletingStatus } from '../../core/deletion/status.ts';
import { asWorkload } from '../../core/guards/select.ts';
import { SERVICE_KIND_LABEL } from '../../core/pods/own-service.ts';
import { isActive, isTerminating } from '../../core/pods/predicates.ts';
import { holdsUpDrains } from '../../core/pods/protected.ts';
import { ALLOW_REMOVAL_ADVICE } from '../../core/pods/stop-commands.ts';
import { isInUse } from '../../core/protection/labels.ts';
import { equalStatus } from '../../core/workload/status/status.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Service } from '../../crds/gateway.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { recordEvent } from '../../kubernetes/event-recorder.ts';
import type { Unsubscribe } from '../../kubernetes/listeners.ts';
import { mergePatch } from '../../kubernetes/patches.ts';
import * as types from '../../kubernetes/resource-types.ts';
import type { StoreReader } from '../../kubernetes/store-reader.ts';
import type { Caches } from '../caches.ts';
import { hasChanged } from '../dispatch/predicates.ts';
import { type GuardStores, listServers } from '../players/servers.ts';
import { type Key, type Requeue, startLoop } from '../reconcile-loop.ts';
import { listCachedBehind, readDeletion, usesTemplate } from './read.ts';

/** Joins the status writes for pods that go together. */
const POD_DELAY_MS = 500;
const CONCURRENCY = 8;
const SERVICE_WAITS = {
  type: 'Normal',
  reason: 'WaitingForPlayers',
  message: `It stays while its servers have players or are being stopped. To delete it now, ${ALLOW_REMOVAL_ADVICE}.`,
} as const;

type Ports = RecorderPorts & {
  guardStores: GuardStores;
  services: StoreReader<Service>;
  hasWebhooks: boolean;
  isStandby(): boolean;
};

/** Those of `spec.serviceTemplate` stay for as long as their pods anyway. */
export const watchUserServices = (caches: Caches): StoreReader<Service> =>
  caches.watch<Service>(types.services, {
    labelSelector: `!${SERVICE_KIND_LABEL}`,
    trim: ({ metadata, spec }) => ({ kind: 'Service', metadata, spec }),
  });

const keyOf = ({ kind, metadata: { namespace, name, uid } }: KubernetesObject): Key => ({ kind, namespace, name, uid });

/** Returns the function that ends the leader's term. */
export function keepFinalizers(ports: Ports): () => void {
  const { stores, guardStores, client } = ports;
  const { gameDeployments, gameStatefulSets, hookTemplates } = stores;
  const kinds: StoreReader<KubernetesObject>[] = [
    gameDeployments,
    gameStatefulSets,
    guardStores.guards,
    hookTemplates,
    ports.services,
  ];
  // The leader's own clock, because that of `deletionTimestamp` may differ by more than LINGER_MS.
  const deletedAtMs = new Map<string | undefined, number>();
  const keysOf = (objects: readonly KubernetesObject[]): Key[] =>
    objects
      .filter((each) =>
        isTerminating(each)
          ? hasFinalizer(each)
          : hasFinalizer(each) !== isNeeded(ports, each) || planLabels(ports, each),
      )
      .map(keyOf);
  return startLoop({
    log: ports.log,
    failureMessage: 'failed to add or remove a finalizer; retrying',
    concurrency: CONCURRENCY,
    // Namespaces, CRDs and the owners of guarded pods are not watched.
    resyncMs: LINGER_MS,
    isEnabled: () => !ports.isStandby(),
    list: () => kinds.flatMap((store) => keysOf(store.list())),
    watch: ({ add, addAfter }) => [
      ...kinds.map((store) =>
        store.onChange((change) => {
          const { namespace, uid } = change.object.metadata;
          if (change.kind === 'deleted') deletedAtMs.delete(uid);
          if (hasChanged(change, (each) => `${each.metadata.generation} ${hasFinalizer(each)}`))
            keysOf([change.object, ...hookTemplates.in(namespace).list()]).forEach(add);
        }),
      ),
      ...watchUse(ports, (service) => addAfter(keyOf(service), POD_DELAY_MS)),
      stores.pods.onChange(({ kind, object }) => {
        const workload = kind === 'deleted' || !isActive(object) ? getCachedController(stores, object) : undefined;
        if (workload !== undefined && isTerminating(workload)) addAfter(keyOf(workload), POD_DELAY_MS);
      }),
    ],
    async reconcile({ kind, namespace, uid }, signal): Promise<Requeue> {
      const [object] = kinds.flatMap((store) => store.in(namespace).getByUid(uid) ?? []);
      const type = types.FINALIZED_TYPES.find((each) => each.kind === kind);
      if (object === undefined || type === undefined || keysOf([object]).length === 0) return undefined;
      // A cache that lacks the servers would release their Service.
      const isUnknown = [stores.pods, guardStores.pods].some((store) => !store.in(namespace).isFresh());
      if (type === types.services && isUnknown) return undefined;
      if (isTerminating(object) && !deletedAtMs.has(uid)) {
        deletedAtMs.set(uid, ports.monotonicMs());
        if (type === types.services)
          recordEvent(ports.recorder, { ...object, apiVersion: 'v1', kind: type.kind }, 'Delete', SERVICE_WAITS);
      }
      const elapsedMs = ports.monotonicMs() - (deletedAtMs.get(uid) ?? 0);
      const facts = isTerminating(object) ? await readDeletion(ports, type, object, signal) : undefined;
      const isWanted = wantsFinalizer(object, isNeeded(ports, object), facts && { ...facts, elapsedMs });
      const labels = planLabels(ports, object);
      const patch = mergePatch(object.metadata, { metadata: { ...setFinalizer(object, isWanted).metadata, labels } });
      if (isWanted !== hasFinalizer(object) || labels) await client.patch(type, object.metadata, patch, { signal });
      else if (type === types.gameDeployments || type === types.gameStatefulSets)
        await reportWait(ports, object as GameWorkload, signal);
      return isWanted && elapsedMs < LINGER_MS ? { afterMs: LINGER_MS - elapsedMs } : undefined;
    },
  });
}

/** Reports the Services of each server that gains its first player, or loses its last. */
const watchUse = ({ stores, guardStores, services }: Ports, onService: (service: Service) => void): Unsubscribe[] =>
  [stores.pods, guardStores.pods].map((store) =>
    store.onChange((change) => {
      if (!hasChanged(change, isInUse)) return;
      for (const service of services.in(change.object.metadata.namespace).list())
        if (listBehind(service, () => [change.object]).length > 0) onService(service);
    }),
  );

const planLabels = (ports: Ports, object: KubernetesObject): object | undefined =>
  object.kind === 'Service'
    ? planHeldLabel(object, ports.hasWebhooks ? listCachedBehind(ports, object) : [])
    : undefined;

function isNeeded(ports: Ports, object: KubernetesObject): boolean {
  const { hasWebhooks, stores, guardStores } = ports;
  if (!hasWebhooks || object.kind === 'PlayerGuard') return hasWebhooks;
  if (object.kind === 'Service') return listCachedBehind(ports, object).length > 0;
  if (object.kind !== 'HookTemplate') return holdsUpDrains(object as GameWorkload);
  // The caches may lack a user, so `readDeletion` decides.
  if (isTerminating(object)) return true;
  const { namespace, name } = object.metadata;
  const guards = guardStores.guards.in(namespace).list().map(asWorkload);
  return [...listCachedWorkloadsIn(stores, namespace), ...guards].some((user) => usesTemplate(user, name));
}

async function reportWait(ports: Ports, workload: GameWorkload, signal: AbortSignal): Promise<void> {
  const pods = listServers(ports, workload).filter(isActive);
  const status = buildDeletingStatus(workload, pods, ports.nowMs());
  if (pods.length === 0 || equalStatus(workload.status, status)) return;
  await ports.client.replaceStatus(workloadTypeOf(workload.kind), { ...workload, status } as GameWorkload, { signal });
  const { reason = '', message = '' } = status.conditions?.[0] ?? {};
  if (workload.status?.conditions?.[0]?.reason !== reason)
    recordEvent(ports.recorder, workload, 'Delete', { type: 'Normal', reason, message });
}
