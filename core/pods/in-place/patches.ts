/** The bodies of the writes of an update in place (protocol §3): W1, W2 and W3, as strategic merge patches. */
import type { Pod, PodTemplateSpec } from '../../../crds/kubernetes.ts';
import type { InPlaceUpdateStrategy } from '../../../crds/update-strategy.ts';
import { gateRunName } from '../../hooks/names.ts';
import {
  GATE_CLOSED_REASON,
  HOT_PATCH_ANNOTATION,
  HOT_PATCH_STATE_ANNOTATION,
  IN_PLACE_GRACE_ANNOTATION,
  IN_PLACE_STATE_ANNOTATION,
  MOVE_ANNOTATION,
  POD_DELETING_ANNOTATION,
  READINESS_GATE,
  REVISION_LABEL,
  UPDATED_ANNOTATION,
} from '../../well-known-keys.ts';
import { conditionOf, instanceIdOf } from '../predicates.ts';
import { type RecordedContainer, recordContainer } from './completion.ts';
import { diffRevisions, type ImagePatch, type InPlaceState, imagePatchOf, isPatchPending } from './state.ts';

/** Compare-and-swap on the pod that was seen: goes into the metadata of every patch. */
const swap = (pod: Pod) => ({ uid: pod.metadata.uid, resourceVersion: pod.metadata.resourceVersion });

const timestamp = (nowMs: number): string => new Date(nowMs).toISOString().replace(/\.\d{3}Z$/, 'Z');

/** W1, on /status: the gate closes, its message is the target, its lastTransitionTime is the clock of the grace. */
export function closeGatePatch(pod: Pod, revision: string, nowMs: number): object {
  const condition = {
    type: READINESS_GATE,
    status: 'False',
    reason: GATE_CLOSED_REASON,
    message: revision,
    lastTransitionTime: timestamp(nowMs),
  };
  return { metadata: swap(pod), status: { conditions: [condition] } };
}

/** W3, on /status. The condition's reason and message are emptied so that no old target stays readable. */
export function openGatePatch(pod: Pod, nowMs: number): object {
  const isOpen = conditionOf(pod, READINESS_GATE)?.status === 'True';
  const transition = isOpen ? {} : { lastTransitionTime: timestamp(nowMs) };
  const condition = { type: READINESS_GATE, status: 'True', reason: 'Ready', message: '', ...transition };
  return { metadata: swap(pod), status: { conditions: [condition] } };
}

function changedKeys(
  from: Record<string, string> = {},
  to: Record<string, string> = {},
): Record<string, string | null> {
  const removed = Object.keys(from).filter((key) => !(key in to));
  const changed = Object.entries(to).filter(([key, value]) => from[key] !== value);
  return Object.fromEntries([...removed.map((key) => [key, null] as const), ...changed]);
}

/** A grace that an existing operator began: the pod carries the new label already, and of its images nothing yet. */
const isInForeignGrace = ({ metadata }: Pod): boolean =>
  metadata.annotations?.[IN_PLACE_GRACE_ANNOTATION] !== undefined;

/**
 * Only keys that the update changes are ours: what others put on the pod stays, and so do values that a game or an autoscaler has
 * changed since (game-workloads §2.5, 3 and §5, 39). Where the label tells nothing of before, all of the template is written.
 */
function metadataChanges(pod: Pod, from: PodTemplateSpec, to: PodTemplateSpec) {
  const before = isInForeignGrace(pod) ? undefined : from.metadata;
  return {
    labels: changedKeys(before?.labels, to.metadata?.labels),
    annotations: changedKeys(before?.annotations, to.metadata?.annotations),
  };
}

/** The patch that the pod was given last, while its restart is not proven. */
const pendingStateOf = (pod: Pod, nowMs: number): ImagePatch | undefined =>
  isPatchPending(pod, nowMs) ? imagePatchOf(pod) : undefined;

/** A container that an earlier patch has yet to restart, or to exchange, is waited for as well. */
function owedRecords(pod: Pod, nowMs: number): Record<string, RecordedContainer> {
  const { isHot, updateTimestamp, lastContainerStatuses = {} } = pendingStateOf(pod, nowMs) ?? {};
  const records = Object.entries(lastContainerStatuses);
  return Object.fromEntries(
    records.map(([name, record]) => [name, { updateTimestamp, ...record, ...(isHot && { isHot }) }]),
  );
}

/** How a pod becomes one of the revision `to` by new images. */
export interface ImageChange {
  from: PodTemplateSpec;
  to: { name: string; template: PodTemplateSpec };
  /** The order in which containers change; absent means all at once. */
  policy?: InPlacePolicy;
  /** Exchanged without a restart, where the kubelet can do it: all containers at once. */
  isHot?: boolean;
  /** HookTemplate of the hook that is to follow; absent where there is none. */
  hookAfter?: string;
}

export type InPlacePolicy = NonNullable<InPlaceUpdateStrategy['policy']>;
type Images = [container: string, image: string][];

/** What the pod is given now, and what has to wait for that. */
interface Turn {
  now: Images;
  pending: string[];
  policy: InPlacePolicy;
  /** Of the update that this turn goes on with. */
  operation?: string;
}

const imagesOf = (to: PodTemplateSpec): Images =>
  to.spec.containers.flatMap(({ name, image }): Images => (image === undefined ? [] : [[name, image]]));

/**
 * Images that differ between the revisions, and those that an update which ends here still owed. A pod in a grace of the
 * existing operators carries the new label already: its own images tell what is left.
 */
function imagesToWrite(pod: Pod, { from, to }: ImageChange, nowMs: number): Images {
  const diff = diffRevisions(from, to.template);
  const differing = new Set('images' in diff ? Object.keys(diff.images) : []);
  const owed = new Set(pendingStateOf(pod, nowMs)?.pending);
  const isForeignGrace = isInForeignGrace(pod);
  const current = new Map(pod.spec.containers.map(({ name, image }) => [name, image]));
  return imagesOf(to.template).filter(
    ([name, image]) =>
      (isForeignGrace || differing.has(name) || owed.has(name)) && current.has(name) && current.get(name) !== image,
  );
}

/** Ordered: one container at a time, as the template lists them. An update that has begun keeps its order. */
function turnOf(pod: Pod, change: ImageChange, nowMs: number): Turn {
  const images = imagesToWrite(pod, change, nowMs);
  const before = pendingStateOf(pod, nowMs);
  const isBegun = before?.revision === change.to.name && before.pending !== undefined;
  const policy = (isBegun ? before.policy : change.policy) ?? 'DisOrdered';
  if (policy === 'DisOrdered' || change.isHot) return { now: images, pending: [], policy };
  const operation = isBegun ? { operation: before.operation } : {};
  return { now: images.slice(0, 1), pending: images.slice(1).map(([name]) => name), policy, ...operation };
}

function stateOf(pod: Pod, revision: string, { now, pending, policy, operation }: Turn, nowMs: number): InPlaceState {
  const podGeneration = (pod.metadata.generation ?? 0) + (now.length > 0 ? 1 : 0);
  // During its grace period BCS has written the state annotation, but no images.
  const previous = isInForeignGrace(pod) ? undefined : imagePatchOf(pod);
  const records = now.map(([name]) => [name, recordContainer(pod, name, previous, nowMs)]);
  const isPolicyKept = pending.length > 0 && policy !== 'DisOrdered';
  return {
    revision,
    updateTimestamp: timestamp(nowMs),
    operation: operation ?? `${revision}/${podGeneration}`,
    lastContainerStatuses: { ...owedRecords(pod, nowMs), ...Object.fromEntries(records) },
    podGeneration,
    ...(isPolicyKept ? { pending, policy } : {}),
  };
}

/** Nothing where it is not there: a patch says no more than it changes. */
const withoutAnnotation = ({ metadata }: Pod, key: string): Record<string, null> =>
  metadata.annotations?.[key] === undefined ? {} : { [key]: null };

const withoutHotPatch = (pod: Pod): Record<string, null> => ({
  ...withoutAnnotation(pod, HOT_PATCH_STATE_ANNOTATION),
  ...withoutAnnotation(pod, HOT_PATCH_ANNOTATION),
});

/** One record at a time tells how the pod got its images, and how a kubelet is to bring them about. */
const recordOf = (pod: Pod, state: InPlaceState, isHot = false): Record<string, string | null> =>
  isHot
    ? {
        ...withoutAnnotation(pod, IN_PLACE_STATE_ANNOTATION),
        [HOT_PATCH_STATE_ANNOTATION]: JSON.stringify(state),
        [HOT_PATCH_ANNOTATION]: 'true',
      }
    : { ...withoutHotPatch(pod), [IN_PLACE_STATE_ANNOTATION]: JSON.stringify(state) };

/**
 * What the pod owes once the update is completed, bound to the version that it is written on. The next containers of an update
 * that has begun change nothing about it; a mark that an earlier update left is void.
 */
function hookAfter(
  pod: Pod,
  { to, isHot, hookAfter: templateName }: ImageChange,
  nowMs: number,
): Record<string, string | null> {
  if (pendingStateOf(pod, nowMs)?.revision === to.name) return {};
  if (templateName === undefined || isHot === true) return withoutAnnotation(pod, UPDATED_ANNOTATION);
  const attempt = pod.metadata.resourceVersion ?? '';
  const instanceId = instanceIdOf(pod);
  const hookRun = gateRunName({ gate: 'postinplace', podRevision: to.name, instanceId, templateName, attempt });
  return { [UPDATED_ANNOTATION]: JSON.stringify({ kind: 'updated', attempt, hookRun }) };
}

/**
 * W2: label, state annotation and images in one write; marks of a passed gate go with it. Only images that differ
 * between the two revisions are written: what an admission webhook made of the others stays.
 */
export function patchImagesPatch(pod: Pod, change: ImageChange, nowMs: number): object {
  const { from, to } = change;
  const turn = turnOf(pod, change, nowMs);
  const { labels, annotations } = metadataChanges(pod, from, to.template);
  const bookkeeping = {
    [IN_PLACE_GRACE_ANNOTATION]: null,
    [MOVE_ANNOTATION]: null,
    [POD_DELETING_ANNOTATION]: null,
  };
  const containers = turn.now.map(([name, image]) => ({ name, image }));
  return {
    metadata: {
      ...swap(pod),
      labels: { ...labels, [REVISION_LABEL]: to.name },
      annotations: {
        ...recordOf(pod, stateOf(pod, to.name, turn, nowMs), change.isHot),
        ...annotations,
        ...hookAfter(pod, change, nowMs),
        ...bookkeeping,
      },
    },
    ...(containers.length > 0 ? { spec: { containers } } : {}),
  };
}

/** Template metadata and the label only: nothing restarts (decision 28). */
export function patchMetadataPatch(
  pod: Pod,
  from: PodTemplateSpec,
  to: { name: string; template: PodTemplateSpec },
): object {
  const { labels, annotations } = metadataChanges(pod, from, to.template);
  return {
    metadata: {
      ...swap(pod),
      labels: { ...labels, [REVISION_LABEL]: to.name },
      annotations: {
        ...withoutAnnotation(pod, HOT_PATCH_STATE_ANNOTATION),
        ...annotations,
        [IN_PLACE_STATE_ANNOTATION]: null,
        [MOVE_ANNOTATION]: null,
        [POD_DELETING_ANNOTATION]: null,
      },
    },
  };
}
