/** Compares two revisions, to decide whether a pod can be updated in place. */
import type { Container, PodSpec, PodTemplateSpec } from '../../../crds/kubernetes.ts';
import { canonicalJson } from '../../util/canonical-json.ts';
import { parseTimestampMs } from '../../util/timestamps.ts';
import { findContainer, isSidecar } from '../containers.ts';
import { HOT_PATCH_CONFIG_ANNOTATION, hotPatchConfigOf } from '../hot-patch/config.ts';
import { normalizeTemplate } from '../normalize-template.ts';
import { diffResources, type ResourceValue } from './resources.ts';

export const RESTARTED_AT = 'kubectl.kubernetes.io/restartedAt';

/** New CPU and memory values. `where` is the first such field, for pods that cannot be resized. */
interface Resize {
  values: ResourceValue[];
  where: string;
}

/**
 * The difference between two revisions. `metadata` needs no restart. A `resize` is applied before the other changes.
 * `other` requires a new pod, and `where` is the first field that cannot change in place.
 * `restart` means that `kubectl.kubernetes.io/restartedAt` requests a new pod, whether or not images differ too.
 */
export type RevisionDiff =
  | { kind: 'none' }
  | { kind: 'metadata'; resize?: Resize }
  | { kind: 'images'; images: Record<string, string>; resize?: Resize }
  | { kind: 'restart'; images: Record<string, string>; resize?: Resize }
  | { kind: 'other'; where: string; cause?: string };

export const resizeOf = (diff: RevisionDiff): Resize | undefined => ('resize' in diff ? diff.resize : undefined);

const sameJson = (a: unknown, b: unknown): boolean => canonicalJson(a) === canonicalJson(b);

const normalizeForDiff = (template: PodTemplateSpec): PodTemplateSpec => {
  const { metadata, spec } = normalizeTemplate(template);
  return { metadata, spec } as PodTemplateSpec;
};

function firstDifference(a: Record<string, unknown>, b: Record<string, unknown>, path: string): string {
  const keys = [...new Set([...Object.keys(a), ...Object.keys(b)])].sort();
  const differing = keys.find((key) => !sameJson(a[key], b[key]));
  return differing === undefined ? path : `${path}.${differing}`;
}

interface ContainerPair {
  current: Container;
  desired: Container;
  path: string;
}

/** Pairs the containers and native sidecars. Returns a field path if the lists differ in any other way. */
function pairContainers(from: PodSpec, to: PodSpec): ContainerPair[] | string {
  const pairs: ContainerPair[] = [];
  for (const list of ['containers', 'initContainers'] as const) {
    const [before, after] = [from[list] ?? [], to[list] ?? []];
    if (before.length !== after.length) return `spec.${list}`;
    for (const [index, desired] of after.entries()) {
      const current = before[index]!;
      const path = `spec.${list}[${index}]`;
      if (list === 'containers' || isSidecar(desired)) pairs.push({ current, desired, path });
      else if (!sameJson(current, desired)) return `spec.${list}`;
    }
  }
  return pairs;
}

interface ContainerChanges {
  images: Record<string, string>;
  resize?: Resize;
}

/** `written` is the target spec before normalization. Returns a field path if a change needs a new pod. */
function diffContainers(pairs: ContainerPair[], written: PodSpec): ContainerChanges | string {
  const changes: ContainerChanges = { images: {} };
  for (const { current, desired, path } of pairs) {
    if (current.name !== desired.name) return `${path}.name`;
    const rest = { ...current, image: desired.image, resources: desired.resources };
    if (!sameJson(rest, desired)) return firstDifference(rest, desired, path);
    if (current.image !== desired.image && desired.image !== undefined) changes.images[desired.name] = desired.image;
    if (sameJson(current.resources, desired.resources)) continue;
    const values = diffResources(current, desired, findContainer(written, desired.name) ?? desired);
    if (values === undefined) return `${path}.resources`;
    changes.resize ??= { values: [], where: `${path}.resources` };
    changes.resize.values.push(...values);
  }
  return changes;
}

/** Recorded templates never change, so each pair is compared once. */
const diffCache = new WeakMap<PodTemplateSpec, WeakMap<PodTemplateSpec, RevisionDiff>>();

/** Both templates must come from revisions. A pod's spec is not comparable, because admission may have changed it. */
export function diffRevisions(from: PodTemplateSpec, to: PodTemplateSpec): RevisionDiff {
  const diffs = diffCache.get(from) ?? new WeakMap<PodTemplateSpec, RevisionDiff>();
  diffCache.set(from, diffs);
  const diff = diffs.get(to) ?? compareTemplates(from, to);
  diffs.set(to, diff);
  return diff;
}

/** Removing the annotation, or setting an earlier or equivalent timestamp, does not request a restart. */
function requestsRestart(from: PodTemplateSpec, to: PodTemplateSpec): boolean {
  const before = from.metadata?.annotations?.[RESTARTED_AT];
  const now = to.metadata?.annotations?.[RESTARTED_AT];
  return now !== undefined && now !== before && !(parseTimestampMs(now) <= parseTimestampMs(before));
}

/** Drops the restart request from a rollback's diff. The old revision's restartedAt is not a new request. */
export function withoutRestart(diff: RevisionDiff): RevisionDiff {
  if (diff.kind !== 'restart') return diff;
  const { images, ...rest } = diff;
  return Object.keys(images).length > 0 ? { ...diff, kind: 'images' } : { ...rest, kind: 'metadata' };
}

function compareTemplates(fromTemplate: PodTemplateSpec, toTemplate: PodTemplateSpec): RevisionDiff {
  const from = normalizeForDiff(fromTemplate);
  const to = normalizeForDiff(toTemplate);
  const pairs = pairContainers(from.spec, to.spec);
  const changes = typeof pairs === 'string' ? pairs : diffContainers(pairs, toTemplate.spec);
  if (typeof changes === 'string') return { kind: 'other', where: changes };
  const restFrom = { ...from.spec, containers: [], initContainers: [] };
  const restTo = { ...to.spec, containers: [], initContainers: [] };
  if (!sameJson(restFrom, restTo)) return { kind: 'other', where: firstDifference(restFrom, restTo, 'spec') };
  // This annotation decides the pod's volumes and sidecars.
  if (!sameJson(hotPatchConfigOf(fromTemplate), hotPatchConfigOf(toTemplate)))
    return { kind: 'other', where: `metadata.annotations["${HOT_PATCH_CONFIG_ANNOTATION}"]` };
  if (requestsRestart(from, to)) return { kind: 'restart', ...changes };
  if (Object.keys(changes.images).length > 0) return { kind: 'images', ...changes };
  if (changes.resize !== undefined) return { kind: 'metadata', resize: changes.resize };
  return sameJson(from.metadata, to.metadata) ? { kind: 'none' } : { kind: 'metadata' };
}
