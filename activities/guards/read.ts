/** Reads a pod's guard and owners from the API server, for decisions that a lagging cache must not make. */
import { isDeletedWithPods } from '../../core/admission/requests.ts';
import type { NativeOwner } from '../../core/guards/owner.ts';
import { findWantedPull, type PullingServer, type WantedPull } from '../../core/guards/pulls.ts';
import { findGuard, isGuarded, listDependents, nativeOwnerOf } from '../../core/guards/select.ts';
import { worldsOf } from '../../core/pods/worlds.ts';
import { isTurnedOff } from '../../core/prewarm/settings.ts';
import { controllerOf, isControlledBy } from '../../core/util/ownership.ts';
import type { Deployment } from '../../crds/deployment.ts';
import type { KubernetesObject, Pod } from '../../crds/kubernetes.ts';
import type { PlayerGuard } from '../../crds/player-guard.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { listIfInstalled } from '../../kubernetes/missing-crds.ts';
import {
  deployments,
  playerGuards,
  type ResourceType,
  replicaSets,
  statefulSets,
} from '../../kubernetes/resource-types.ts';
import type { StoreReader } from '../../kubernetes/store-reader.ts';
import { readStaying } from '../pods/local-worlds.ts';

type Reader = Pick<KubernetesClient, 'get'>;

export interface GuardReader {
  client: Pick<KubernetesClient, 'get' | 'list'>;
  /** Without it, each call lists the guards of the namespace. */
  guards?: StoreReader<PlayerGuard>;
}

/**
 * The guards of the pod's namespace. None if no guard could select the pod. The cache is used if the API server confirms the
 * guard that decides, so the cost does not grow with the others. @throws ApiError
 */
export async function readGuards(
  { client, guards }: GuardReader,
  pod: Pod,
  signal: AbortSignal,
): Promise<readonly PlayerGuard[]> {
  if (nativeOwnerOf(pod) === undefined) return [];
  const cache = guards?.in(pod.metadata.namespace);
  if (cache?.isFresh()) {
    const cached = cache.list();
    const deciding = findGuard(cached, pod) ?? listDependents(cached, pod)[0];
    const stored = deciding && (await findObject(client, playerGuards, deciding.metadata, { signal }));
    if (deciding ? versionOf(stored) === versionOf(deciding) : !isGuarded(pod))
      // The status may be newer, and can hold an update.
      return cached.map((guard) => (guard === deciding ? stored! : guard));
  }
  return (await listIfInstalled(client, playerGuards, { namespace: pod.metadata.namespace, signal })).items;
}

const versionOf = (guard: PlayerGuard | undefined): string => `${guard?.metadata.uid} ${guard?.metadata.generation}`;

/** Goes by the selectors, because a pod that was created while no controller ran has no label yet. @throws ApiError */
export const readGuard = async (reader: GuardReader, pod: Pod, signal: AbortSignal): Promise<PlayerGuard | undefined> =>
  findGuard(await readGuards(reader, pod, signal), pod);

/** @throws ApiError */
export const readNativeOwner = (client: Reader, pod: Pod, signal: AbortSignal): Promise<NativeOwner | undefined> =>
  readController<NativeOwner>(
    client,
    nativeOwnerOf(pod)?.kind === 'ReplicaSet' ? replicaSets : statefulSets,
    pod,
    signal,
  );

/** @throws ApiError */
export const readDeployment = (
  client: Reader,
  owner: NativeOwner,
  signal: AbortSignal,
): Promise<Deployment | undefined> => readController(client, deployments, owner, signal);

/** The garbage collector may take a while to pass a Deployment's deletion on to its ReplicaSets. */
export async function hasDeletedOwner(client: Reader, pod: Pod, signal: AbortSignal): Promise<boolean> {
  const owner = await readNativeOwner(client, pod, signal);
  if (owner === undefined || isDeletedWithPods(owner)) return true;
  return controllerOf(owner)?.kind === 'Deployment' && isDeletedWithPods(await readDeployment(client, owner, signal));
}

/** What the pod's update must pull first, if the replacement will run on the same node. @throws ApiError */
export async function readWantedPull(
  reader: Parameters<typeof readStaying>[0],
  guard: PlayerGuard,
  server: PullingServer,
  nowMs: number,
): Promise<WantedPull | undefined> {
  if (isTurnedOff(guard)) return undefined;
  const { pull, isPinned } = findWantedPull(server, nowMs) ?? {};
  if (pull === undefined || isPinned) return pull;
  const staying = await readStaying(reader, worldsOf(server.pod), [server.node!]).catch((error: unknown) => {
    // An installation that may not read volumes must still update its servers.
    if (!isApiError(error, 'forbidden')) throw error;
  });
  return staying?.length ? pull : undefined;
}

async function readController<T extends KubernetesObject>(
  client: Reader,
  type: ResourceType<T>,
  object: KubernetesObject,
  signal: AbortSignal,
): Promise<T | undefined> {
  const { kind, name = '' } = controllerOf(object) ?? {};
  if (kind !== type.kind) return undefined;
  const owner = await findObject(client, type, { namespace: object.metadata.namespace, name }, { signal });
  return isControlledBy(object, owner?.metadata) ? owner : undefined;
}
