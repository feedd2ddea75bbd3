import type { KubernetesObject, ObjectMeta } from '../crds/kubernetes.ts';
import type { KubernetesClient } from './client.ts';
import { type ApiError, isApiError } from './errors.ts';
import { pods, type ResourceType } from './resource-types.ts';

/** Returns the API server's refusal, if any. @throws ApiError if it does not answer. */
export async function tryEviction(
  client: Pick<KubernetesClient, 'create'>,
  metadata: ObjectMeta,
  options: { timeoutMs: number; signal?: AbortSignal },
): Promise<ApiError | undefined> {
  // An Eviction is created below its pod's path.
  const plural = `pods/${metadata.name}/eviction`;
  const evictions: ResourceType<KubernetesObject> = { ...pods, plural, kind: 'Eviction', example: undefined };
  try {
    await client.create(
      evictions,
      { apiVersion: 'policy/v1', kind: 'Eviction', metadata },
      { ...options, dryRun: true },
    );
    return undefined;
  } catch (error) {
    if (!isApiError(error) || error.status === undefined) throw error;
    return error;
  }
}
