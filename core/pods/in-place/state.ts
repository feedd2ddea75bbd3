/**
 * In-place updates as the pod itself tells them: what differs between two revisions, where a pod stands, and when its
 * restart is proven (protocol §3). Nothing here depends on memory: every kill point is readable from the pod.
 */
import type { Condition, Pod, PodTemplateSpec } from '../../../crds/kubernetes.ts';
import { normaliseTemplate } from '../../revisions/normalize-template.ts';
import { canonicalJson } from '../../util/canonical-json.ts';
import { fieldsOf } from '../../util/plain-json.ts';
import { momentOf } from '../../util/timestamps.ts';
import {
  GATE_CLOSED_REASON,
  HOT_PATCH_STATE_ANNOTATION,
  IN_PLACE_GRACE_ANNOTATION,
  IN_PLACE_STATE_ANNOTATION,
  READINESS_GATE,
} from '../../well-known-keys.ts';
import { conditionOf, gateOf, revisionOf } from '../predicates.ts';
import { APPLIED, appliedAtMs, containerStatusOf, NOT_APPLIED, type RecordedContainer } from './completion.ts';

const RESTARTED_AT = 'kubectl.kubernetes.io/restartedAt';

/**
 * How one revision can become another: `other` needs a new pod, `where` names the first field that cannot change in place;
 * `restart` asks for a new pod in words, by the annotation `kubectl.kubernetes.io/restartedAt`, whatever images differ besides.
 */
export type RevisionDiff =
  | { kind: 'none' }
  | { kind: 'metadata' }
  | { kind: 'images'; images: Record<string, string> }
  | { kind: 'restart'; images: Record<string, string> }
  | { kind: 'other'; where: string };

const sameJson = (a: unknown, b: unknown): boolean => canonicalJson(a) === canonicalJson(b);

/** In the form that is compared; its shape is that of a template again. */
const normalised = (template: PodTemplateSpec): PodTemplateSpec => {
  const { metadata, spec } = normaliseTemplate(template);
  return { metadata, spec } as PodTemplateSpec;
};

function firstDifference(a: Record<string, unknown>, b: Record<string, unknown>, path: string): string {
  const keys = [...new Set([...Object.keys(a), ...Object.keys(b)])].sort();
  const differing = keys.find((key) => !sameJson(a[key], b[key]));
  return differing === undefined ? path : `${path}.${differing}`;
}

function imagesThatDiffer(from: PodTemplateSpec, to: PodTemplateSpec): Record<string, string> | string {
  const images: Record<string, string> = {};
  if (from.spec.containers.length !== to.spec.containers.length) return 'spec.containers';
  for (const [index, wanted] of to.spec.containers.entries()) {
    const current = from.spec.containers[index]!;
    const path = `spec.containers[${index}]`;
    if (current.name !== wanted.name) return `${path}.name`;
    const rest = { ...current, image: wanted.image };
    if (!sameJson(rest, { ...wanted })) return firstDifference(rest, wanted, path);
    if (current.image !== wanted.image && wanted.image !== undefined) images[wanted.name] = wanted.image;
  }
  return images;
}

/** Recorded templates never change, so each pair is compared once. */
const known = new WeakMap<PodTemplateSpec, WeakMap<PodTemplateSpec, RevisionDiff>>();

/** Compares revision with revision, never a pod with a template. Restarting by annotation needs new pods (decision 28). */
export function diffRevisions(from: PodTemplateSpec, to: PodTemplateSpec): RevisionDiff {
  const diffs = known.get(from) ?? new WeakMap<PodTemplateSpec, RevisionDiff>();
  known.set(from, diffs);
  const diff = diffs.get(to) ?? compareTemplates(from, to);
  diffs.set(to, diff);
  return diff;
}

/** Only a later moment asks for anything: a manifest without one does not, nor does the same moment in other words. */
function asksForRestart(from: PodTemplateSpec, to: PodTemplateSpec): boolean {
  const before = from.metadata?.annotations?.[RESTARTED_AT];
  const now = to.metadata?.annotations?.[RESTARTED_AT];
  return now !== undefined && now !== before && !(momentOf(now) <= momentOf(before));
}

/** Nobody asks for a restart by going back: the revision may have had its moment long before the one that it replaces again. */
export function withoutRestart(diff: RevisionDiff): RevisionDiff {
  if (diff.kind !== 'restart') return diff;
  return Object.keys(diff.images).length > 0 ? { kind: 'images', images: diff.images } : { kind: 'metadata' };
}

function compareTemplates(fromTemplate: PodTemplateSpec, toTemplate: PodTemplateSpec): RevisionDiff {
  const from = normalised(fromTemplate);
  const to = normalised(toTemplate);
  const images = imagesThatDiffer(from, to);
  if (typeof images === 'string') return { kind: 'other', where: images };
  const restFrom = { ...from.spec, containers: [] };
  const restTo = { ...to.spec, containers: [] };
  if (!sameJson(restFrom, restTo)) return { kind: 'other', where: firstDifference(restFrom, restTo, 'spec') };
  if (asksForRestart(from, to)) return { kind: 'restart', images };
  if (Object.keys(images).length > 0) return { kind: 'images', images };
  return sameJson(from.metadata, to.metadata) ? { kind: 'none' } : { kind: 'metadata' };
}

/** Annotations `inplace-update-state` and `hotpatch-update-state`. */
export interface InPlaceState {
  revision: string;
  updateTimestamp: string;
  /** `<revision>/<generation>` of the first patch: the same for all containers of one update, another one for each update. */
  operation?: string;
  lastContainerStatuses: Record<string, RecordedContainer>;
  /** The expected metadata.generation after the patch; the kubelet echoes it as status.observedGeneration. */
  podGeneration?: number;
  /** Containers that get their image after those above, in this order; absent where all have theirs. */
  pending?: string[];
  /** When it is the next one's turn: the container before runs the new image, or is ready as well. */
  policy?: 'OrderedReady' | 'OrderedUpdated';
}

function parseObject(text: string | undefined): Record<string, unknown> | undefined {
  if (text === undefined) return undefined;
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === 'object' && value !== null ? (value as Record<string, unknown>) : undefined;
  } catch {
    return undefined;
  }
}

/** Undefined where the annotation is missing or unreadable. Whatever else stands in it, no other pod may wait for its sake. */
function stateIn({ metadata }: Pod, annotation: string): InPlaceState | undefined {
  const state = parseObject(metadata.annotations?.[annotation]);
  if (typeof state?.revision !== 'string') return undefined;
  const { pending, lastContainerStatuses } = state;
  const own = {
    pending: Array.isArray(pending) ? pending : undefined,
    lastContainerStatuses: recordsIn(lastContainerStatuses),
  };
  return { updateTimestamp: '', ...state, ...own } as unknown as InPlaceState;
}

const recordsIn = (records: unknown): Record<string, RecordedContainer> =>
  Object.fromEntries(Object.entries(fieldsOf(records)).map(([name, recorded]) => [name, parseRecord(recorded)]));

/** Anyone can edit the annotation, and a malformed record must not make the planner throw. */
function parseRecord(value: unknown): RecordedContainer {
  const { statusImage, ...rest } = fieldsOf(value);
  return typeof statusImage === 'string' ? { ...rest, statusImage } : rest;
}

/** What was recorded with images that the pod was given, for the restart or for the exchange (`isHot`) that they bring. */
export interface ImagePatch extends InPlaceState {
  isHot: boolean;
}

/** The patch that gave the pod its revision; undefined where it was created at it. */
export function imagePatchOf(pod: Pod): ImagePatch | undefined {
  const label = revisionOf(pod);
  const inPlace = stateIn(pod, IN_PLACE_STATE_ANNOTATION);
  if (inPlace?.revision === label) return { ...inPlace, isHot: false };
  const hot = stateIn(pod, HOT_PATCH_STATE_ANNOTATION);
  return hot?.revision === label ? { ...hot, isHot: true } : undefined;
}

export type InPlaceStage =
  /** Nothing of an update in place is under way. */
  | { stage: 'none' }
  /** Gate closed for `revision`, old label: the grace runs from `sinceMs`. */
  | { stage: 'grace'; revision: string; sinceMs: number }
  /** Label and images are new; the restart is not confirmed. With `untilMs`, the stage ends then unless the pod changes. */
  | { stage: 'restarting'; revision: string; untilMs?: number }
  /** Containers change one after the other, and the turn of the next one has come. */
  | { stage: 'next'; revision: string }
  /** The restart is proven; only the gate is still closed (or there is none to open). */
  | { stage: 'restarted'; revision: string };

/** Most pods: one value for all of them. */
const NO_STAGE = { stage: 'none' } as const;

function closedForUpdate(pod: Pod): Condition | undefined {
  const condition = conditionOf(pod, READINESS_GATE);
  return condition?.status === 'False' ? condition : undefined;
}

/** Caches each updated pod's stage before and after its completion deadline. Stores replace a pod object when it changes. */
const stages = new WeakMap<Pod, { deadlineMs: number; before: InPlaceStage; after: InPlaceStage }>();

/**
 * Where the pod stands in an update in place. The existing operators write the label and a grace annotation before the
 * images: such a pod is still in its grace (protocol §3).
 */
export function inPlaceStageOf(pod: Pod, nowMs: number): InPlaceStage {
  if (pod.metadata.annotations?.[IN_PLACE_STATE_ANNOTATION] === undefined) return readStage(pod, nowMs);
  let cached = stages.get(pod);
  if (cached === undefined) {
    const before = readStage(pod, 0);
    const deadlineMs = completionDeadlineMs(before) ?? 0;
    cached = { deadlineMs, before, after: deadlineMs === 0 ? before : readStage(pod, deadlineMs) };
    stages.set(pod, cached);
  }
  return nowMs < cached.deadlineMs ? cached.before : cached.after;
}

/** The time at which a pod with an ambiguous status counts as restarted; undefined for all other pods. */
export const completionDeadlineMs = (stage: InPlaceStage): number | undefined =>
  stage.stage === 'restarting' ? stage.untilMs : undefined;

function readStage(pod: Pod, nowMs: number): InPlaceStage {
  const label = revisionOf(pod);
  const closed = closedForUpdate(pod);
  const foreignGrace = parseObject(pod.metadata.annotations?.[IN_PLACE_GRACE_ANNOTATION]);
  if (foreignGrace !== undefined) {
    const { updateTimestamp = '' } = stateIn(pod, IN_PLACE_STATE_ANNOTATION) ?? {};
    return { stage: 'grace', revision: label, sinceMs: Date.parse(updateTimestamp) || 0 };
  }
  if (
    closed?.reason === GATE_CLOSED_REASON &&
    closed.message !== undefined &&
    closed.message !== label &&
    isRevisionText(closed.message)
  ) {
    return { stage: 'grace', revision: closed.message, sinceMs: Date.parse(closed.lastTransitionTime ?? '') || 0 };
  }
  return stageOfPatch(pod, closed, nowMs);
}

/** Where the patch stands that the pod was given last; a grace for another one that has begun since is left out. */
export const patchStageOf = (pod: Pod, nowMs: number): StageOfPatch => stageOfPatch(pod, closedForUpdate(pod), nowMs);

type StageOfPatch = Exclude<InPlaceStage, { stage: 'grace' }>;

function stageOfPatch(pod: Pod, closed: Condition | undefined, nowMs: number): StageOfPatch {
  const patch = imagePatchOf(pod);
  if (patch !== undefined) {
    const { revision } = patch;
    const untilMs = completesAtMs(pod, patch);
    if (untilMs === NOT_APPLIED) return { stage: 'restarting', revision };
    if (untilMs > nowMs) return { stage: 'restarting', revision, untilMs };
    if (hasNextContainer(patch)) return { stage: 'next', revision };
  }
  return closed === undefined ? NO_STAGE : { stage: 'restarted', revision: revisionOf(pod) };
}

/** The existing operators leave the message empty or write prose; ours is one revision name. */
const isRevisionText = (message: string): boolean => /^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$/.test(message);

const hasNextContainer = ({ pending = [] }: ImagePatch): boolean => pending.length > 0;

/** The time from which all containers patched so far count as updated. */
function completesAtMs(pod: Pod, patch: ImagePatch): number {
  const mustBeReady = !hasNextContainer(patch) || patch.policy !== 'OrderedUpdated';
  const times = Object.keys(patch.lastContainerStatuses).map((name) => {
    const status = containerStatusOf(pod, name);
    const isUp = status?.state?.running !== undefined && (status.ready || !mustBeReady);
    return isUp ? appliedAtMs(pod, name, patch) : NOT_APPLIED;
  });
  return Math.max(APPLIED, ...times);
}

/**
 * The images that the pod was given last are not proven to run: a restart may be under way or yet to come, whatever the gate
 * says by now. A gate that opened here would put a pod into service that is about to go down.
 */
export function isPatchPending(pod: Pod, nowMs: number): boolean {
  const { stage } = patchStageOf(pod, nowMs);
  return stage === 'restarting' || stage === 'next';
}

/** True where the gate of this pod may be opened now: its restart is proven, or no restart will come. */
export const mayOpenGate = (pod: Pod, nowMs: number): boolean =>
  gateOf(pod) === 'absent' || (gateOf(pod) === 'closed' && inPlaceStageOf(pod, nowMs).stage === 'restarted');
