/** Reads what decides how long a deleted object stays. */
import { hasDeletedOwner } from '../../activities/guards/read.ts';
import type { Ports } from '../../activities/ports.ts';
import { getCachedController } from '../../activities/workload/kinds.ts';
import { isDeletedWithPods } from '../../core/admission/requests.ts';
import { type Deletion, LINGER_MS } from '../../core/deletion/finalizer.ts';
import { listBehind } from '../../core/deletion/services.ts';
import { asWorkload, isGuarded, listDependents } from '../../core/guards/select.ts';
import { isPlayerGuard } from '../../core/kinds.ts';
import { isActive, isTerminating } from '../../core/pods/predicates.ts';
import { hasWorldLock } from '../../core/pods/world-lock.ts';
import { isInUse } from '../../core/protection/labels.ts';
import { formatLabelSelector } from '../../core/util/label-selector.ts';
import { controllerOf, isControlledBy } from '../../core/util/ownership.ts';
import { GUARD_LABEL, PROTECTED_LABEL } from '../../crds/api.ts';
import type { GameWorkload, WorkloadOrGuard } from '../../crds/game-workload.ts';
import type { Service } from '../../crds/gateway.ts';
import type { KubernetesObject, Pod } from '../../crds/kubernetes.ts';
import type { PlayerGuard } from '../../crds/player-guard.ts';
import { listIfInstalled } from '../../kubernetes/missing-crds.ts';
import * as types from '../../kubernetes/resource-types.ts';
import { listServers, type ServerPorts } from '../players/servers.ts';

type Reader = Pick<Ports, 'client'> & Required<ServerPorts>;

export const usesTemplate = ({ spec }: WorkloadOrGuard, name: string): boolean =>
  [spec?.preDeleteUpdateStrategy?.hook, spec?.players?.countdown?.hook].some((hook) => hook?.templateName === name);

/** @throws ApiError */
export async function readDeletion(
  ports: Reader,
  type: types.ResourceType,
  object: KubernetesObject,
  signal: AbortSignal,
): Promise<Omit<Deletion, 'elapsedMs'>> {
  const namespace = await ports.client.get(types.namespaces, { name: object.metadata.namespace ?? '' }, { signal });
  const isService = type === types.services;
  if (isTerminating(namespace) || (!isService && (await isCrdDeleted(ports, type))))
    return { isForced: true, servers: [] };
  if (isService) return { isForced: false, servers: await readBehind(ports, object, signal) };
  const self = type === types.playerGuards ? asWorkload(object as PlayerGuard) : (object as GameWorkload);
  const users = type === types.hookTemplates ? await readUsers(ports, object, signal) : [self];
  const servers = await Promise.all(users.map((user) => readServers(ports, user, signal)));
  return { isForced: false, servers: servers.flat() };
}

/** The Service of a router also leads to the servers that depend on it. */
export function listCachedBehind(ports: Reader, service: Service): Pod[] {
  const { namespace } = service.metadata;
  const { stores, guardStores } = ports;
  const selected = listBehind(service, () => [
    ...stores.pods.in(namespace).list().filter(hasProtectedLabel),
    ...guardStores.pods.in(namespace).list(),
  ]);
  const guards =
    selected.length > 0
      ? guardStores.guards
          .in(namespace)
          .list()
          .filter(({ spec }) => spec.dependencies)
      : [];
  const dependents = new Set(selected.flatMap((pod) => listDependents(guards, pod)));
  return [...selected, ...[...dependents].flatMap((guard) => listServers(ports, asWorkload(guard)).filter(isActive))];
}

const hasProtectedLabel = ({ metadata }: Pod): boolean => metadata.labels?.[PROTECTED_LABEL] !== undefined;

/** A server that is being stopped keeps its Service even if it seems empty, because its last count is yet to come. */
async function readBehind(ports: Reader, service: Service, signal: AbortSignal): Promise<Deletion['servers']> {
  const behind = listCachedBehind(ports, service);
  if (behind.some(isInUse)) return [{ hasDeletedOwner: false, isInUse: true }];
  const byOwner = [...new Map(behind.map((pod) => [controllerOf(pod)?.uid, pod])).values()];
  return await Promise.all(
    byOwner.map(async (pod) => ({
      hasDeletedOwner: isGuarded(pod)
        ? await hasDeletedOwner(ports.client, pod, signal)
        : isDeletedWithPods(getCachedController(ports.stores, pod)),
    })),
  );
}

/** A CRD is large, and a prune can delete hundreds of workloads. */
const CRD_READS = new Map<string, Promise<boolean>>();

function isCrdDeleted({ client }: Reader, { plural, group }: types.ResourceType): Promise<boolean> {
  const name = `${plural}.${group}`;
  const read = CRD_READS.get(name) ?? client.get(types.customResourceDefinitions, { name }).then(isTerminating);
  if (!CRD_READS.has(name)) setTimeout(() => CRD_READS.delete(name), LINGER_MS).unref();
  CRD_READS.set(name, read);
  return read;
}

/** The workloads and guards whose pre-delete or countdown hook is this HookTemplate. One of their CRDs may have been deleted. */
async function readUsers(
  { client }: Reader,
  { metadata }: KubernetesObject,
  signal: AbortSignal,
): Promise<WorkloadOrGuard[]> {
  const list = async <T extends KubernetesObject>(type: types.ResourceType<T>): Promise<T[]> =>
    (await listIfInstalled(client, type, { namespace: metadata.namespace, signal })).items;
  const workloads = [...(await list(types.gameDeployments)), ...(await list(types.gameStatefulSets))];
  const guards = (await list(types.playerGuards)).map(asWorkload);
  return [...workloads, ...guards].filter((user) => usesTemplate(user, metadata.name));
}

/** The cache is enough to go on waiting, but only the API server can end a wait. */
async function readServers(
  ports: Reader,
  workload: WorkloadOrGuard,
  signal: AbortSignal,
): Promise<Deletion['servers']> {
  const { namespace, name } = workload.metadata;
  const isGuard = isPlayerGuard(workload);
  const describe = (all: readonly Pod[]): Promise<Deletion['servers']> => {
    const active = all.filter(
      // A world keeps its guard during its last save, or its replacement could load too early.
      (pod) =>
        isGuard
          ? isGuarded(pod) && (isActive(pod) || hasWorldLock(pod))
          : isActive(pod) && isControlledBy(pod, workload.metadata),
    );
    const byOwner = [...new Map(active.map((pod) => [controllerOf(pod)?.uid, pod])).values()];
    return Promise.all(
      byOwner.map(async (pod) => ({
        hasDeletedOwner: isGuard ? await hasDeletedOwner(ports.client, pod, signal) : isDeletedWithPods(workload),
      })),
    );
  };
  const cached = await describe(listServers(ports, workload));
  if (cached.some((server) => server.hasDeletedOwner)) return cached;
  const labelSelector = isGuard ? `${GUARD_LABEL}=${name}` : formatLabelSelector(workload.spec.selector);
  return await describe((await ports.client.list(types.pods, { namespace, labelSelector, signal })).items);
}
