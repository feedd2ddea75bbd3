/** Controller references. At most one of an object's owners is its controller. */
import { API_VERSION } from '../../crds/api.ts';
import type { KubernetesObject, OwnerReference } from '../../crds/kubernetes.ts';

export const controllerOf = ({ metadata }: Pick<KubernetesObject, 'metadata'>): OwnerReference | undefined =>
  metadata.ownerReferences?.find(({ controller }) => controller === true);

export const hasController = (object: KubernetesObject): boolean => controllerOf(object) !== undefined;

export const isControlledBy = (object: KubernetesObject, uid: string | undefined): boolean =>
  uid !== undefined && controllerOf(object)?.uid === uid;

export function controllerReferenceTo({
  apiVersion = API_VERSION,
  kind = '',
  metadata,
}: KubernetesObject): OwnerReference {
  return { apiVersion, kind, name: metadata.name, uid: metadata.uid ?? '', controller: true, blockOwnerDeletion: true };
}
