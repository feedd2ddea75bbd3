/** How a store tells objects, and their versions, apart. */
import type { KubernetesObject } from '../crds/kubernetes.ts';
import { parseResourceVersion } from './resource-versions.ts';

/** Returns `namespace/name`, or just the name for cluster-scoped objects. */
export function keyOf(ref: { namespace?: string; name: string }): string {
  return ref.namespace === undefined ? ref.name : `${ref.namespace}/${ref.name}`;
}

export function versionOf(object: KubernetesObject): bigint {
  return parseResourceVersion(object.metadata.resourceVersion ?? '0');
}

export function isSameVersion(left: KubernetesObject, right: KubernetesObject): boolean {
  const { uid, resourceVersion } = left.metadata;
  return uid === right.metadata.uid && resourceVersion === right.metadata.resourceVersion;
}
