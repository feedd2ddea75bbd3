/**
 * Names and builds the ConfigMaps that pods use instead of the user's. A snapshot holds one content for a whole
 * namespace, and never changes. A pod that may be updated in place has copies of its own, one for each slot.
 */
import type { GameWorkload } from '../../crds/game-workload.ts';
import type {
  ConfigMap,
  KubernetesObject,
  OwnerReference,
  Pod,
  PodSpec,
  PodTemplateSpec,
} from '../../crds/kubernetes.ts';
import { resolveReplicas, updatesInPlace } from '../kinds.ts';
import { listConfigMapNames, renameConfigMaps } from './references.ts';
import { type Content, contentsOf, implicitContentsOf, isImplicit, slotsOf } from './template.ts';

/** `snapshot` or `pod`. Holdfast writes no ConfigMap without it. */
export const COPY_LABEL = 'holdfast.dev/config-copy';

/** On a copy whose owners Holdfast has removed. The value is the copy's UID, so a copy from a backup does not match it. */
export const DISOWNED_ANNOTATION = 'holdfast.dev/disowned';

/** For the own copies of all pods of a workload. etcd holds 2 GiB by default, and keeps old versions for minutes. */
export const MAX_COPY_BYTES = 64 * 2 ** 20;

export const snapshotName = (hash: string): string => `holdfast-config-${hash}`;

const ownPrefix = (pod: string): string => `${pod.slice(0, 200).replace(/[-.]+$/, '')}-holdfast-`;

/** `id` is new for each create, so a pod never inherits the copy of an earlier one with its name. */
export const ownCopyName = (pod: string, id: string, slot: number): string => `${ownPrefix(pod)}${id}-${slot}`;

/** By slot, and empty if the pod uses snapshots. Read from the spec, which nobody can edit. */
export function listOwnCopies({ metadata, spec }: Pod): Map<number, string> {
  const names = listConfigMapNames(spec).filter((name) => name.startsWith(ownPrefix(metadata.name)));
  return new Map(names.map((name) => [Number(name.slice(name.lastIndexOf('-') + 1)), name]));
}

/** The template's spec, with each versioned ConfigMap under the name that `nameOf` gives it. */
export function renameSlots(
  template: PodTemplateSpec,
  nameOf: (content: Content, slot: number) => string | undefined,
): PodSpec {
  const names = new Map([...slotsOf(template)].map(([slot, content]) => [content.configMap, nameOf(content, slot)]));
  return names.size === 0 ? template.spec : renameConfigMaps(template.spec, (name) => names.get(name));
}

/** Makes pods of `template` comparable, whether they have their own copies, or are older than its implicit contents. */
export function withSnapshots(pod: Pod, template: PodTemplateSpec): Pod {
  const contents = slotsOf(pod);
  const names = new Map([
    ...implicitContentsOf(template).map(({ configMap, hash }) => [configMap, hash ?? ''] as const),
    ...[...listOwnCopies(pod)].flatMap(([slot, name]) =>
      contents.has(slot) ? [[name, contents.get(slot)?.hash ?? ''] as const] : [],
    ),
  ]);
  if (names.size === 0) return pod;
  return {
    ...pod,
    spec: renameConfigMaps(pod.spec, (name) => (names.has(name) ? snapshotName(names.get(name)!) : undefined)),
  };
}

/** The kubelet reloads mounted files under every update type, so an implicit ConfigMap must do that too. */
export const needsOwnCopy = (workload: GameWorkload, content: Content): boolean =>
  updatesInPlace(workload) || (isImplicit(content) && content.reload === true);

/** The storage that own copies would take. 0 if the pods are recreated anyway. */
export function countCopyBytes(workload: GameWorkload, all: readonly Content[]): number {
  const { kind, spec, status } = workload;
  const contents = all.filter((content) => needsOwnCopy(workload, content));
  const claimed = kind === 'GameDeployment' ? (status?.fleet?.claimed ?? 0) : 0;
  // An empty ConfigMap still needs a copy, to which a key can be added.
  const bytes = contents.reduce((sum, content) => sum + (content.bytes || 1), 0);
  return bytes * Math.max(1, resolveReplicas(spec) + claimed);
}

/** A scale-out beyond the limit must not fail, so its pods use the snapshots. */
export function getsOwnCopies(workload: GameWorkload, template: PodTemplateSpec): boolean {
  const bytes = countCopyBytes(workload, contentsOf(template));
  return bytes > 0 && bytes <= MAX_COPY_BYTES;
}

export const toCopyOwner = ({ apiVersion = '', kind = '', metadata }: KubernetesObject): OwnerReference => ({
  apiVersion,
  kind,
  name: metadata.name,
  uid: metadata.uid ?? '',
});

/** Takes no label or annotation from the source, or Helm, Argo CD and Flux would take the copy for theirs. */
export function buildCopy(role: 'snapshot' | 'pod', name: string, source: ConfigMap, owner: GameWorkload): ConfigMap {
  const { namespace } = owner.metadata;
  return {
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { namespace, name, labels: { [COPY_LABEL]: role }, ownerReferences: [toCopyOwner(owner)] },
    data: source.data,
    binaryData: source.binaryData,
    // Kubelets do not watch an immutable ConfigMap.
    ...(role === 'snapshot' && { immutable: true }),
  };
}
