/** Compares two revisions, to decide whether a pod can be updated in place. */

import type { Container, PodSpec, PodTemplateSpec } from '../../../crds/kubernetes.ts';
import { renameSlots } from '../../config-maps/copies.ts';
import { contentsOf, slotsOf, withoutImplicit } from '../../config-maps/template.ts';
import { canonicalJson } from '../../util/canonical-json.ts';
import { fieldsOf } from '../../util/plain-json.ts';
import { parseTimestampMs } from '../../util/timestamps.ts';
import { findContainer, initContainersOf, isSidecar } from '../containers.ts';
import { findFleetChange } from '../declared-values.ts';
import { HOT_PATCH_CONFIG_ANNOTATION, hotPatchConfigOf } from '../hot-patch/config.ts';
import { MESH_PORT_ANNOTATIONS } from '../mesh.ts';
import { normalizeTemplate } from '../normalize-template.ts';
import { withSortedVariables } from '../variable-order.ts';
import { diffInputs, type InputChanges } from './inputs.ts';
import { diffResources, type ResourceValue } from './resources.ts';

export const RESTARTED_AT = 'kubectl.kubernetes.io/restartedAt';
/** Like `RESTARTED_AT`, but the containers restart and the pod stays. */
export const RESTARTED_IN_PLACE_AT = 'holdfast.dev/restarted-in-place-at';

/** New CPU and memory values. `where` is the first such field, for pods that cannot be resized. */
interface Resize {
  values: ResourceValue[];
  where: string;
}

/**
 * The difference between two revisions. `metadata` needs no restart. A `resize` is applied before the other changes.
 * `images` is any change that reaches containers in place. Its `images` are empty if only their inputs differ.
 * `other` requires a new pod, and `where` is the first field that cannot change in place.
 * `restart` means that `kubectl.kubernetes.io/restartedAt` requests a new pod, whether or not images differ too.
 */
export type RevisionDiff =
  | { kind: 'none' }
  | { kind: 'metadata'; resize?: Resize }
  | ({ kind: 'images'; isFilesOnly?: true } & ContainerChanges)
  | ({ kind: 'restart' } & ContainerChanges)
  | { kind: 'other'; where: string; cause?: string };

export const resizeOf = (diff: RevisionDiff): Resize | undefined => ('resize' in diff ? diff.resize : undefined);

/** The containers that get a new image, or restart with the one that they have. */
export const listPatchedContainers = (diff: RevisionDiff): string[] =>
  diff.kind === 'images' ? Object.keys({ ...diff.images, ...diff.restarts }) : [];

/** Only files change, and every process keeps running. */
export const isReload = (diff: RevisionDiff): boolean =>
  diff.kind === 'images' && diff.slots !== undefined && listPatchedContainers(diff).length === 0;

/** Only the mounted files of implicit ConfigMaps differ. The kubelet would reload those, so no update type recreates the pod. */
export const isFilesOnly = (diff: RevisionDiff): boolean => diff.kind === 'images' && diff.isFilesOnly === true;

const reachesContainers = ({ images, restarts, slots }: ContainerChanges): boolean =>
  Object.keys(images).length > 0 || (restarts ?? slots) !== undefined;

const sameJson = (a: unknown, b: unknown): boolean => canonicalJson(a) === canonicalJson(b);

const normalizeForDiff = (template: PodTemplateSpec): PodTemplateSpec => {
  const { metadata, spec } = normalizeTemplate(template);
  return { metadata, spec: withSortedVariables(fieldsOf(spec)) } as PodTemplateSpec;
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
    const read = (spec: PodSpec): Container[] => (list === 'containers' ? spec.containers : initContainersOf(spec));
    const [before, after] = [read(from), read(to)];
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

interface ContainerChanges extends InputChanges {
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
function requestsRestart(from: PodTemplateSpec, to: PodTemplateSpec, key: string): boolean {
  const before = from.metadata?.annotations?.[key];
  const now = to.metadata?.annotations?.[key];
  return now !== undefined && now !== before && !(parseTimestampMs(now) <= parseTimestampMs(before));
}

/** Drops the restart request from a rollback's diff. The old revision's restartedAt is not a new request. */
export function withoutRestart(diff: RevisionDiff): RevisionDiff {
  if (diff.kind !== 'restart') return diff;
  const { images: _images, ...rest } = diff;
  return reachesContainers(diff) ? { ...diff, kind: 'images' } : { ...rest, kind: 'metadata' };
}

const countListed = (template: PodTemplateSpec): number => contentsOf(withoutImplicit(template)).length;

function compareTemplates(fromTemplate: PodTemplateSpec, toTemplate: PodTemplateSpec): RevisionDiff {
  const fleetField = findFleetChange(fromTemplate, toTemplate);
  if (fleetField !== undefined) return { kind: 'other', where: `spec.fleet.${fleetField}` };
  const from = normalizeForDiff(fromTemplate);
  const to = normalizeForDiff(toTemplate);
  if (countListed(from) !== countListed(to)) return { kind: 'other', where: 'spec.config' };
  // A pod's copies are named by slot, so a renamed ConfigMap changes nothing in its spec.
  const bySlot = (_content: unknown, slot: number): string | undefined =>
    slotsOf(from).has(slot) && slotsOf(to).has(slot) ? `slot ${slot}` : undefined;
  const [fromSpec, toSpec] = [renameSlots(from, bySlot), renameSlots(to, bySlot)];
  const pairs = pairContainers(fromSpec, toSpec);
  const own = typeof pairs === 'string' ? pairs : diffContainers(pairs, toTemplate.spec);
  if (typeof own === 'string') return { kind: 'other', where: own };
  const restFrom = { ...fromSpec, containers: [], initContainers: [] };
  const restTo = { ...toSpec, containers: [], initContainers: [] };
  if (!sameJson(restFrom, restTo)) return { kind: 'other', where: firstDifference(restFrom, restTo, 'spec') };
  // This annotation decides the pod's volumes and sidecars.
  if (!sameJson(hotPatchConfigOf(fromTemplate), hotPatchConfigOf(toTemplate)))
    return { kind: 'other', where: `metadata.annotations["${HOT_PATCH_CONFIG_ANNOTATION}"]` };
  // A mesh reads these only when it injects its proxy.
  const ports = MESH_PORT_ANNOTATIONS.find(
    (key) => from.metadata?.annotations?.[key] !== to.metadata?.annotations?.[key],
  );
  if (ports !== undefined) return { kind: 'other', where: `metadata.annotations["${ports}"]` };
  const isRequested = requestsRestart(from, to, RESTARTED_IN_PLACE_AT);
  const inputs = diffInputs(from, to, isRequested ? `the annotation ${RESTARTED_IN_PLACE_AT}` : undefined);
  if (typeof inputs === 'string') return { kind: 'other', where: inputs };
  const changes = { ...own, ...inputs };
  if (requestsRestart(from, to, RESTARTED_AT)) return { kind: 'restart', ...changes };
  const isSameMetadata = sameJson(
    normalizeForDiff(withoutImplicit(fromTemplate)).metadata,
    normalizeForDiff(withoutImplicit(toTemplate)).metadata,
  );
  if (reachesContainers(changes)) {
    const diff = { kind: 'images', ...changes } as const;
    return isSameMetadata && isReload(diff) && !diff.resize ? { ...diff, isFilesOnly: true } : diff;
  }
  if (changes.resize !== undefined) return { kind: 'metadata', resize: changes.resize };
  return isSameMetadata ? { kind: 'none' } : { kind: 'metadata' };
}
