/** Finds the object that a hook acts on. It is always in the HookRun's namespace. */
import { asWorkload, nativeOwnerOf } from '../../../core/guards/select.ts';
import { isObjectName } from '../../../core/hooks/object-name.ts';
import type { WorkloadOrGuard } from '../../../crds/game-workload.ts';
import type { KubernetesObject, Pod } from '../../../crds/kubernetes.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import { pods, type ResourceType } from '../../../kubernetes/resource-types.ts';
import { readGuard } from '../../guards/read.ts';
import { getCachedController } from '../../workload/kinds.ts';
import { type ProviderContext, ProviderError } from './types.ts';

interface Target<T extends KubernetesObject = KubernetesObject> {
  type: ResourceType<T>;
  ref: { namespace: string; name: string };
  /** Such as `Pod default/lobby-0`. */
  title: string;
  /** The provider field that errors name. */
  field: string;
}

/** Uses the PodName and PodNamespace arguments. */
export function resolveTarget<T extends KubernetesObject>(
  { args, run }: ProviderContext,
  type: ResourceType<T>,
  field: string,
): Target<T> {
  const name = args.get('PodName') ?? '';
  const namespace = args.get('PodNamespace') ?? run.namespace;
  if (!isObjectName(name)) {
    const reason =
      name === '' ? 'has no value' : `is ${JSON.stringify(name.slice(0, 60))}, which is not a valid object name`;
    throw new ProviderError(field, `the argument PodName ${reason}`);
  }
  if (namespace !== run.namespace) {
    throw new ProviderError(field, `the argument PodNamespace is not ${run.namespace}, the namespace of the HookRun`);
  }
  return { type, ref: { namespace, name }, title: `${type.kind} ${namespace}/${name}`, field };
}

export async function readTarget<T extends KubernetesObject>(context: ProviderContext, target: Target<T>): Promise<T> {
  const read = () => context.ports.client.get(target.type, target.ref, { signal: context.signal });
  const object = await translateErrors(context, target, read);
  assertSamePod(context, target, object);
  return object;
}

/** Asks the API server only if the cache lacks the pod, has another of that name, or has only the identity of a StatefulSet's. */
export async function readCachedPod(context: ProviderContext, target: Target<Pod>): Promise<Pod> {
  const pod = context.ports.stores?.pods.get(target.ref);
  const { podUid = pod?.metadata.uid } = context.run;
  return pod !== undefined && pod.metadata.uid === podUid && !nativeOwnerOf(pod)
    ? pod
    : await readTarget(context, target);
}

/** The pod's game workload or PlayerGuard. */
export async function findOwner(
  context: ProviderContext,
  target: Target<Pod>,
  pod: Pod,
): Promise<WorkloadOrGuard | undefined> {
  const { ports, signal } = context;
  const guard = await translateErrors(context, target, () => readGuard(ports, pod, signal));
  if (guard !== undefined) return asWorkload(guard);
  return ports.stores && getCachedController(ports.stores, pod);
}

/** @throws ProviderError in place of an ApiError. */
export async function translateErrors<T>(
  { signal }: ProviderContext,
  { title, field }: Target,
  call: () => Promise<T>,
): Promise<T> {
  try {
    return await call();
  } catch (error) {
    signal.throwIfAborted();
    if (isApiError(error, 'notFound')) throw new ProviderError(field, `${title} does not exist`);
    if (isApiError(error, 'forbidden'))
      throw new ProviderError(field, `the controller lacks permission for this operation on ${title}`);
    if (isApiError(error)) throw new ProviderError(field, `${title}: ${error.message}`);
    throw error;
  }
}

/** A lifecycle hook belongs to one pod UID. A replacement pod with the same name must not satisfy it. */
function assertSamePod({ run }: ProviderContext, { type, title, field }: Target, { metadata }: KubernetesObject): void {
  if (type !== pods || run.podUid === undefined || metadata.uid === run.podUid) return;
  throw new ProviderError(field, `${title} is not the pod that this hook was started for`);
}
