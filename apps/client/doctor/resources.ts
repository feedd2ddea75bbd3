/** Reads the kinds that only `holdfast doctor` needs. */
import type { KubernetesObject } from '../../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import type { ResourceType } from '../../../kubernetes/resource-types.ts';

export const RBAC_GROUP = 'rbac.authorization.k8s.io';

/** A built-in kind of version v1. The plural follows from the kind for all that are used here. */
export function builtIn<T extends KubernetesObject>(group: string, kind: string, namespaced = false): ResourceType<T> {
  const plural = `${kind.toLowerCase().replace(/y$/, 'ie').replace(/ss$/, 'sse')}s`;
  return { group, version: 'v1', plural, kind, namespaced };
}

export const typeOf = ({ apiVersion = '', kind = '', metadata }: KubernetesObject): ResourceType =>
  builtIn(apiVersion.split('/').at(-2) ?? '', kind, metadata.namespace !== undefined);

/** As kubectl and holdfast take it. */
export const argsOf = ({ kind = '', metadata: { name, namespace } }: KubernetesObject): string =>
  `${kind.toLowerCase()}/${name}${namespace === undefined ? '' : ` -n ${namespace}`}`;

/** For `catch`, where a check can do without what the user may not read. */
export function ignoreForbidden(error: unknown): undefined {
  if (!isApiError(error, 'forbidden')) throw error;
}

/** Lists all namespaces by default. A kind whose CRD is missing has no objects. */
export async function listAll<T extends KubernetesObject>(
  client: KubernetesClient,
  type: ResourceType<T>,
  namespace?: string,
  labelSelector?: string,
): Promise<T[]> {
  try {
    return (await client.list(type, { namespace, labelSelector })).items;
  } catch (error) {
    if (isApiError(error, 'notFound')) return [];
    throw error;
  }
}
