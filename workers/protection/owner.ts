/** Makes Holdfast's namespace the owner of what would block drains for good if somebody deleted that namespace. */
import type { Ports } from '../../activities/ports.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { mergePatch } from '../../kubernetes/patches.ts';
import { namespaces, type ResourceType } from '../../kubernetes/resource-types.ts';

/** Only for the objects of a Helm release. Argo CD would leave an object with an owner behind when its Application is deleted. */
export async function tieToNamespace<T extends KubernetesObject>(
  { client, ownNamespace: name }: Pick<Ports, 'client'> & { ownNamespace: string },
  type: ResourceType<T>,
  { metadata }: T,
  signal: AbortSignal,
): Promise<void> {
  if (metadata.annotations?.['meta.helm.sh/release-namespace'] !== name || metadata.ownerReferences) return;
  const { uid } = (await client.get(namespaces, { name }, { signal })).metadata;
  const ownerReferences = [{ apiVersion: 'v1', kind: 'Namespace', name, uid }];
  await client.patch(type, metadata, mergePatch({ uid: metadata.uid }, { metadata: { ownerReferences } }), { signal });
}
