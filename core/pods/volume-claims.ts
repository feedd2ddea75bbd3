/**
 * The PersistentVolumeClaims of a GameStatefulSet. They are created before the pod that mounts them. They have no owner
 * and are never deleted, so that a recreated pod keeps its data.
 */

import type { GameStatefulSet } from '../../crds/game-stateful-set.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { KubernetesObject, ObjectMeta, Pod, PodSpec } from '../../crds/kubernetes.ts';
import type { VolumeClaimTemplate } from '../../crds/volume-claim-template.ts';
import { pruneProtectionFor } from '../argocd/prune-protection.ts';
import { isGameStatefulSet } from '../kinds.ts';
import { ordinalOf } from './ordinals.ts';

interface PersistentVolumeClaim extends KubernetesObject {
  spec: Record<string, unknown>;
}

interface Volume {
  name: string;
  persistentVolumeClaim?: { claimName: string };
  [source: string]: unknown;
}

/** `<claim>-<set>-<ordinal>`. */
export const claimName = ({ metadata }: VolumeClaimTemplate, pod: string): string => `${metadata.name}-${pod}`;

const templatesOf = ({ spec }: GameStatefulSet): VolumeClaimTemplate[] => spec.volumeClaimTemplates ?? [];

/** Names of the claims of one pod, in the order of their templates. */
export const volumeClaimNames = (set: GameStatefulSet, pod: string): string[] =>
  templatesOf(set).map((template) => claimName(template, pod));

/** Whether `name` is the claim name for some ordinal of this GameStatefulSet, even one that no longer has a pod. */
export const isVolumeClaimOf = (set: GameStatefulSet, name: string): boolean =>
  templatesOf(set).some(({ metadata }) => {
    const pod = name.startsWith(`${metadata.name}-`) ? name.slice(metadata.name.length + 1) : '';
    return ordinalOf(set.metadata.name, pod) !== undefined;
  });

/** Builds the pod's claim `name`. Undefined if no claim template produces that name. */
export function newVolumeClaim(set: GameStatefulSet, pod: string, name: string): PersistentVolumeClaim | undefined {
  const template = templatesOf(set).find((candidate) => claimName(candidate, pod) === name);
  if (template === undefined) return undefined;
  const { labels, annotations } = template.metadata as Pick<ObjectMeta, 'labels' | 'annotations'>;
  return {
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: {
      name,
      namespace: set.metadata.namespace,
      labels: { ...labels, ...set.spec.selector.matchLabels },
      annotations: { ...annotations, ...pruneProtectionFor(annotations) },
    },
    spec: structuredClone(template.spec),
  };
}

const volumesOf = ({ volumes }: PodSpec): Volume[] => (Array.isArray(volumes) ? (volumes as Volume[]) : []);

/** The volumes of a new pod: one per claim template, followed by the pod template's volumes with other names. */
export function volumesWithClaims(set: GameStatefulSet, pod: string, spec: PodSpec): Volume[] {
  const claims = templatesOf(set).map((template) => ({
    name: template.metadata.name,
    persistentVolumeClaim: { claimName: claimName(template, pod) },
  }));
  const names = new Set(claims.map(({ name }) => name));
  return [...claims, ...volumesOf(spec).filter((volume) => !names.has(volume?.name))];
}

/** The pod's own claims that it mounts. A pod created before a claim template was added lacks that claim. */
export function mountedVolumeClaims(set: GameStatefulSet, pod: Pod): string[] {
  const mounted = new Set(volumesOf(pod.spec).map((volume) => volume.persistentVolumeClaim?.claimName));
  return volumeClaimNames(set, pod.metadata.name).filter((name) => mounted.has(name));
}

export const mountsVolumeClaims = (workload: GameWorkload): boolean =>
  isGameStatefulSet(workload) && (workload.spec.volumeClaimTemplates ?? []).length > 0;
