/** A kind whose CRD was deleted has no objects. Its 404 does not show that, because a proxy or a starting API server can send one too. */
import { API_GROUP, COMPUTE_GROUP, HOLDFAST_GROUP } from '../crds/api.ts';
import type { KubernetesObject } from '../crds/kubernetes.ts';
import type { KubernetesClient, ListOptions } from './client.ts';
import { isApiError } from './errors.ts';
import { customResourceDefinitions, type ResourceType } from './resource-types.ts';

/** Another kind may be built in, and so never have had a CRD. */
const OWN_GROUPS: readonly string[] = [API_GROUP, HOLDFAST_GROUP, COMPUTE_GROUP];

export const crdNameOf = ({ plural, group }: ResourceType): string => `${plural}.${group}`;

/** False if that is unknown. */
export async function isCrdMissing(
  client: Pick<KubernetesClient, 'get'>,
  type: ResourceType,
  signal?: AbortSignal,
): Promise<boolean> {
  if (!OWN_GROUPS.includes(type.group)) return false;
  const name = crdNameOf(type);
  return await client.get(customResourceDefinitions, { name }, { signal, pool: 'watches' }).then(
    () => false,
    // Only an API server that has looked in etcd names the object.
    (error: unknown) => isApiError(error, 'notFound') && error.details?.name === name,
  );
}

/** A consistent list, which is empty if the CRD is missing. @throws ApiError */
export async function listIfInstalled<T extends KubernetesObject>(
  client: Pick<KubernetesClient, 'get' | 'list'>,
  type: ResourceType<T>,
  options: ListOptions<T>,
): Promise<{ items: T[] }> {
  try {
    return await client.list(type, options);
  } catch (error) {
    if (isApiError(error, 'notFound') && (await isCrdMissing(client, type, options.signal))) return { items: [] };
    throw error;
  }
}
