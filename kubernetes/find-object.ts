import type { KubernetesObject } from '../crds/kubernetes.ts';
import type { CallOptions } from './calls.ts';
import type { KubernetesClient } from './client.ts';
import { isApiError } from './errors.ts';
import type { ObjectRef, ResourceType } from './resource-types.ts';

/** Reads an object from the API server. Returns undefined on NotFound. @throws ApiError for other errors. */
export async function findObject<T extends KubernetesObject>(
  client: Pick<KubernetesClient, 'get'>,
  type: ResourceType<T>,
  ref: ObjectRef,
  options: Pick<CallOptions, 'signal'> = {},
): Promise<T | undefined> {
  try {
    return await client.get(type, ref, options);
  } catch (error) {
    if (isApiError(error, 'notFound')) return undefined;
    throw error;
  }
}
