import type { KubernetesObject, ObjectMeta } from '../crds/kubernetes.ts';
import type { KubernetesClient, WriteOptions } from './client.ts';
import { type ApiError, isApiError } from './errors.ts';
import { pods, type ResourceType } from './resource-types.ts';

/** Returns the API server's refusal, if any. @throws ApiError if it does not answer. */
export async function tryEviction(
  client: Pick<KubernetesClient, 'create'>,
  metadata: ObjectMeta,
  options: { timeoutMs: number; signal?: AbortSignal },
): Promise<ApiError | undefined> {
  try {
    await evict(client, metadata, undefined, { ...options, dryRun: true });
    return undefined;
  } catch (error) {
    if (!isApiError(error) || error.status === undefined) throw error;
    return error;
  }
}

/** @throws ApiError */
export async function evict(
  client: Pick<KubernetesClient, 'create'>,
  { namespace, name, annotations }: ObjectMeta,
  deleteOptions: { preconditions: { uid?: string }; gracePeriodSeconds: number } | undefined,
  options: WriteOptions,
): Promise<void> {
  // An Eviction is created below its pod's path.
  const plural = `pods/${name}/eviction`;
  const evictions: ResourceType<KubernetesObject> = { ...pods, plural, kind: 'Eviction', example: undefined };
  const eviction = {
    apiVersion: 'policy/v1',
    kind: 'Eviction',
    metadata: { namespace, name, annotations },
    deleteOptions,
  };
  await client.create(evictions, eviction, options);
}
