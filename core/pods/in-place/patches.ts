/**
 * Builds the strategic merge patches of an in-place update: readiness gate off, images, readiness gate on.
 * See docs/write-protocol.md.
 */

import type { Condition, KubernetesObject, Pod, PodTemplateSpec } from '../../../crds/kubernetes.ts';
import { lifecycleRunName } from '../../hooks/names.ts';
import { formatRfc3339 } from '../../util/timestamps.ts';
import {
  FENCE_ANNOTATION,
  GATE_CLOSED_REASON,
  GATE_WAITING_REASON,
  HOT_PATCH_ANNOTATION,
  HOT_PATCH_STATE_ANNOTATION,
  IN_PLACE_GRACE_ANNOTATION,
  IN_PLACE_STATE_ANNOTATION,
  READINESS_GATE,
  REVISION_LABEL,
} from '../../well-known-keys.ts';
import { withManagedKeysDisowned } from '../autoscaler-annotations.ts';
import { buildContainersPatch } from '../containers.ts';
import { withEvictableVolumes } from '../evictable-volumes.ts';
import { hasLoader, LOADER_LOCAL_VOLUMES } from '../hot-patch/loader-status.ts';
import { buildMarkAnnotations, REMOVE_MOVE_MARK, removePostUpdateMark } from '../marks.ts';
import { recordDefaultContainer } from '../own-containers.ts';
import { conditionOf, instanceIdOf, revisionOf } from '../predicates.ts';
import { REJECTION_ANNOTATION } from './admission.ts';
import { type ContainerWrite, getPendingPatch, isInBcsGracePeriod } from './container-writes.ts';
import { COPIES_CONDITION } from './delivery.ts';
import { buildImages, type ImageChange, planNextStep } from './next-step.ts';
import { RESIZE_ANNOTATION } from './resize.ts';
import { RELABELED_ANNOTATION } from './running-since.ts';
import { type InPlaceState, revisionTimestampOf } from './state.ts';

/** Included in the metadata of every patch, so that the patch fails if the pod changed after it was read. */
export const preconditions = (pod: Pod) => ({ uid: pod.metadata.uid, resourceVersion: pod.metadata.resourceVersion });

/**
 * The /status patch that sets the readiness gate False. The condition's message is the target revision, and its
 * lastTransitionTime starts the grace period.
 */
export const buildReadinessGateOffPatch = (
  pod: Pod,
  revision: string,
  nowMs: number,
  reason: string = GATE_CLOSED_REASON,
): object => closeGate(pod, reason, revision, nowMs);

export const buildLeaveServicesPatch = (pod: Pod, nowMs: number): object =>
  closeGate(pod, GATE_WAITING_REASON, 'The pod waits for its players to leave.', nowMs);

const buildClosedGate = (reason: string, message: string, nowMs: number): Condition => ({
  type: READINESS_GATE,
  status: 'False',
  reason,
  message,
  lastTransitionTime: formatRfc3339(nowMs),
});

const closeGate = (pod: Pod, reason: string, message: string, nowMs: number): object => ({
  metadata: preconditions(pod),
  status: { conditions: [buildClosedGate(reason, message, nowMs)] },
});

/**
 * The /status patch that must precede a write to the pod's copies. `next` is the state that follows that write. The
 * resourceVersion makes each record a change, so that no two attempts write copies for the same version of the pod.
 */
export function buildCopiesRecordPatch(pod: Pod, next: InPlaceState, nowMs: number): object {
  const delivery = { ...next.delivery, step: 'write', untilMs: 0, awaitsSync: undefined };
  // What the pod's own revision still owes stays owed, and the pin of `next` must not stand in for its image.
  const { pending: owed = [], restarts: owedRestarts } = getPendingPatch(pod, nowMs) ?? {};
  const pending = [...new Set([...owed, ...(next.pending ?? [])])];
  const restarts = Object.keys({ ...next.restarts, ...owedRestarts }).map((name) => [
    name,
    (owed.includes(name) ? owedRestarts : next.restarts)?.[name] ?? '',
  ]);
  const rest = pending.length > 0 && { pending, restarts: Object.fromEntries(restarts) };
  const { resourceVersion } = pod.metadata;
  const own = { revision: revisionOf(pod), revisionTimestamp: revisionTimestampOf(pod) };
  const message = JSON.stringify({ ...next, ...rest, ...own, delivery, resourceVersion });
  const condition = { type: COPIES_CONDITION, status: 'True', message, lastTransitionTime: formatRfc3339(nowMs) };
  return { metadata: preconditions(pod), status: { conditions: [condition] } };
}

/** What a patch that delivers files writes besides the metadata. */
function buildDeliveryStatus(pod: Pod, { to, closesGate }: ImageChange, nowMs: number): object {
  const conditions = [
    ...(conditionOf(pod, COPIES_CONDITION) ? [{ type: COPIES_CONDITION, $patch: 'delete' }] : []),
    ...(closesGate ? [buildClosedGate(GATE_CLOSED_REASON, to.name, nowMs)] : []),
  ];
  return conditions.length > 0 ? { status: { conditions } } : {};
}

/** The /status patch that sets the readiness gate True. It resets reason and message to clear the target revision. */
export function buildReadinessGateOnPatch(pod: Pod, nowMs: number): object {
  const isOpen = conditionOf(pod, READINESS_GATE)?.status === 'True';
  const transition = isOpen ? {} : { lastTransitionTime: formatRfc3339(nowMs) };
  const condition = { type: READINESS_GATE, status: 'True', reason: 'Ready', message: '', ...transition };
  return { metadata: preconditions(pod), status: { conditions: [condition] } };
}

/** The object to apply to /status for a pod that has no such condition yet. It never varies, so a repeat changes nothing. */
export function buildFirstReadinessGate({ metadata }: Pod): KubernetesObject & Pick<Pod, 'status'> {
  const { name, namespace, uid, creationTimestamp: lastTransitionTime } = metadata;
  const conditions = [{ type: READINESS_GATE, status: 'True' as const, reason: 'Ready', lastTransitionTime }];
  return { apiVersion: 'v1', kind: 'Pod', metadata: { name, namespace, uid }, status: { conditions } };
}

function changedKeys(
  from: Record<string, string> = {},
  to: Record<string, string> = {},
): Record<string, string | null> {
  const removed = Object.keys(from).filter((key) => !(key in to));
  const changed = Object.entries(to).filter(([key, value]) => from[key] !== value);
  return Object.fromEntries([...removed.map((key) => [key, null] as const), ...changed]);
}

/**
 * Returns only the labels and annotations that differ between the templates. This preserves keys that others, such as
 * the game server or an autoscaler, added or changed on the pod. In a BCS grace period the previous revision is
 * unknown, so all of the template's keys are written.
 */
function metadataChanges(pod: Pod, from: PodTemplateSpec, to: PodTemplateSpec) {
  const before = isInBcsGracePeriod(pod) ? undefined : from.metadata;
  const annotationsOf = (metadata: PodTemplateSpec['metadata']): Record<string, string> | undefined =>
    hasLoader(pod) ? withEvictableVolumes(metadata?.annotations, LOADER_LOCAL_VOLUMES) : metadata?.annotations;
  return {
    labels: changedKeys(before?.labels, to.metadata?.labels),
    annotations: {
      ...withManagedKeysDisowned(pod, changedKeys(annotationsOf(before), annotationsOf(to.metadata))),
      ...changedKeys(recordDefaultContainer(before), recordDefaultContainer(to.metadata)),
    },
  };
}

/** An annotation that only advances the resourceVersion. `value` must be new. */
export const buildFence = (value: string): Record<string, string> => ({ [FENCE_ANNOTATION]: value });

/** Removes an annotation only if the pod has it, to keep the patch minimal. */
const withoutAnnotation = ({ metadata }: Pod, key: string): Record<string, null> =>
  metadata.annotations?.[key] === undefined ? {} : { [key]: null };

const withoutHotPatch = (pod: Pod): Record<string, null> => ({
  ...withoutAnnotation(pod, HOT_PATCH_STATE_ANNOTATION),
  ...withoutAnnotation(pod, HOT_PATCH_ANNOTATION),
});

/** These describe the way from the pod's revision to another. */
const withoutUpdateRecords = (pod: Pod): Record<string, null> => ({
  ...withoutAnnotation(pod, RESIZE_ANNOTATION),
  ...withoutAnnotation(pod, REJECTION_ANNOTATION),
});

/** A pod has either the in-place state annotation or the hot patch annotations, never both. */
const buildStateAnnotations = (pod: Pod, state: InPlaceState, isHot = false): Record<string, string | null> =>
  isHot
    ? {
        ...withoutAnnotation(pod, IN_PLACE_STATE_ANNOTATION),
        [HOT_PATCH_STATE_ANNOTATION]: JSON.stringify(state),
        [HOT_PATCH_ANNOTATION]: 'true',
      }
    : { ...withoutHotPatch(pod), [IN_PLACE_STATE_ANNOTATION]: JSON.stringify(state) };

/**
 * Builds the annotation that records a pending post-update hook. The pod's resourceVersion identifies the attempt.
 * Later patches of the same update leave the annotation unchanged. One left by an earlier update is replaced or
 * removed.
 */
function buildPostUpdateMark(
  pod: Pod,
  { to, isHot, hookAfter: templateName }: ImageChange,
  nowMs: number,
): Record<string, string | null> {
  if (getPendingPatch(pod, nowMs)?.revision === to.name && !conditionOf(pod, COPIES_CONDITION)) return {};
  if (templateName === undefined || isHot === true) return removePostUpdateMark(pod);
  const attempt = pod.metadata.resourceVersion ?? '';
  const instanceId = instanceIdOf(pod);
  const hookRun = lifecycleRunName({ gate: 'postinplace', podRevision: to.name, instanceId, templateName, attempt });
  return buildMarkAnnotations({ kind: 'updated', attempt, hookRun });
}

/**
 * The image patch. It sets the revision label, the state annotation and the images in one write, and clears the
 * annotations of the lifecycle hook that passed. Only images that differ between the revisions are written, which
 * preserves an admission webhook's changes to the others. A patch that delivers files has no images, and goes to /status.
 */
export function buildImagePatch(pod: Pod, change: ImageChange, nowMs: number): object {
  const { from, to } = change;
  const step = planNextStep(pod, change, nowMs);
  const { labels, annotations } = metadataChanges(pod, from, to.template);
  const bookkeeping = {
    ...step.annotations,
    ...(revisionOf(pod) === to.name ? {} : withoutUpdateRecords(pod)),
    [IN_PLACE_GRACE_ANNOTATION]: null,
    ...REMOVE_MOVE_MARK,
  };
  const containers = step.images.map(([name, image]) => ({ name, image }));
  return {
    metadata: {
      ...preconditions(pod),
      labels: { ...labels, [REVISION_LABEL]: to.name },
      annotations: {
        ...buildStateAnnotations(pod, step.state, step.isLeftToKubelet),
        ...annotations,
        ...buildPostUpdateMark(pod, { ...change, isHot: change.isHot && !step.state.delivery }, nowMs),
        ...bookkeeping,
      },
    },
    ...(containers.length > 0
      ? { spec: buildContainersPatch(pod, containers) }
      : buildDeliveryStatus(pod, change, nowMs)),
  };
}

/** What admission sees of an update that sends `writes`, as one patch. It applies to any version of the pod. */
export function buildDryRunPatch(pod: Pod, change: ImageChange, writes: ContainerWrite[]): object {
  const { from, to, isLoadOnly = false } = change;
  const { labels, annotations } = metadataChanges(pod, from, to.template);
  const containers = buildImages(pod, writes, isLoadOnly).images.map(([name, image]) => ({ name, image }));
  return {
    metadata: { labels: { ...labels, [REVISION_LABEL]: to.name }, annotations },
    spec: buildContainersPatch(pod, containers),
  };
}

/** Patches only the template's metadata and the revision label. No container restarts. */
export function buildMetadataPatch(
  pod: Pod,
  from: PodTemplateSpec,
  to: { name: string; template: PodTemplateSpec },
  nowMs: number,
): object {
  const { labels, annotations } = metadataChanges(pod, from, to.template);
  return {
    metadata: {
      ...preconditions(pod),
      labels: { ...labels, [REVISION_LABEL]: to.name },
      annotations: {
        ...withoutAnnotation(pod, HOT_PATCH_STATE_ANNOTATION),
        ...withoutUpdateRecords(pod),
        ...annotations,
        [RELABELED_ANNOTATION]: formatRfc3339(nowMs),
        [IN_PLACE_STATE_ANNOTATION]: null,
        ...REMOVE_MOVE_MARK,
      },
    },
  };
}
