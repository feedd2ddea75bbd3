/**
 * Derives the stage of a pod's in-place update. All state is read from the pod, so an update can continue after
 * a controller crash at any point.
 */
import type { Condition, Pod } from '../../../crds/kubernetes.ts';
import { CONFIG_ANNOTATION, IMPLICIT_CONFIG_ANNOTATION } from '../../config-maps/template.ts';
import { fieldsOf, isFields, parseObject } from '../../util/plain-json.ts';
import {
  GATE_CLOSED_REASON,
  GATE_WAITING_REASON,
  HOT_PATCH_STATE_ANNOTATION,
  IN_PLACE_GRACE_ANNOTATION,
  IN_PLACE_STATE_ANNOTATION,
  READINESS_GATE,
} from '../../well-known-keys.ts';
import { containerStatusOf } from '../containers.ts';
import { getLoadFailure, LOADER_CONTAINER } from '../hot-patch/loader-status.ts';
import { withReplacedPatch } from '../old-formats.ts';
import { listBrokenPins } from '../pinned-images.ts';
import { conditionOf, getReadinessGateState, revisionOf } from '../predicates.ts';
import { APPLIED, appliedAtMs, isPatchObserved, NOT_APPLIED, type RecordedContainer } from './completion.ts';
import { COPIES_CONDITION, type Delivery, isDelivering, parseDelivery } from './delivery.ts';
import { readinessTrustedAtMs } from './startup-probe.ts';

/** The JSON value of the `inplace-update-state` and `hotpatch-update-state` annotations. */
export interface InPlaceState {
  revision: string;
  updateTimestamp: string;
  /** When the pod got `revision`. Absent if that was at `updateTimestamp`, which each step of an update renews. */
  revisionTimestamp?: string;
  /** Identifies one update across all its container patches: `<revision>/<generation>` of the first patch. */
  operation?: string;
  lastContainerStatuses: Record<string, RecordedContainer>;
  /** The expected metadata.generation after the patch; the kubelet echoes it as status.observedGeneration. */
  podGeneration?: number;
  /** The containers still to be patched, in order. Absent if there are none. */
  pending?: string[];
  /** Whether the next container waits for the previous one to be ready, or only to run its new image. */
  policy?: 'OrderedReady' | 'OrderedUpdated';
  /** The pending containers that must restart for new inputs, each with its pin. That is empty if a new image restarts it. */
  restarts?: Record<string, string>;
  /** The containers whose files change under the running process. */
  reloads?: string[];
  delivery?: Delivery;
  /** A person or a deadline has ended the wait for players, so the pending containers do not wait either. */
  mayCutOff?: true;
  /** The pod has a readiness gate, but Ready may be True during this restart. See readiness.ts. */
  leavesGateOpen?: true;
  /** From `identifyClosedGate`. A reload or a hot patch changes the revision, and leaves the gate as an earlier update has closed it. */
  earlierGate?: string;
}

/**
 * Returns undefined if the state is missing or unreadable. Malformed fields are tolerated, so that one pod cannot
 * block planning for the others.
 */
function parseState(json: string | undefined): InPlaceState | undefined {
  const state = parseObject(json);
  if (typeof state?.revision !== 'string') return undefined;
  const { pending, lastContainerStatuses, restarts, reloads, delivery } = state;
  const sanitized = {
    pending: Array.isArray(pending) ? pending : undefined,
    lastContainerStatuses: parseRecords(lastContainerStatuses),
    restarts:
      isFields(restarts) && Object.values(restarts).every((pin) => typeof pin === 'string') ? restarts : undefined,
    reloads: Array.isArray(reloads) ? reloads : undefined,
    delivery: parseDelivery(delivery),
  };
  return { updateTimestamp: '', ...state, ...sanitized } as unknown as InPlaceState;
}

const parseRecords = (records: unknown): Record<string, RecordedContainer> =>
  Object.fromEntries(Object.entries(fieldsOf(records)).map(([name, recorded]) => [name, parseRecord(recorded)]));

/** Anyone can edit the annotation, and a malformed record must not make the planner throw. */
function parseRecord(value: unknown): RecordedContainer {
  const { statusImage, ...rest } = fieldsOf(value);
  return withReplacedPatch(typeof statusImage === 'string' ? { ...rest, statusImage } : rest);
}

/** The recorded state of an image patch. `isHot` distinguishes a hot patch from one that restarts containers. */
export interface ImagePatch extends InPlaceState {
  isHot: boolean;
}

/** The patch that moved the pod to its current revision. Undefined if the pod was created at that revision. */
export function imagePatchOf(pod: Pod): ImagePatch | undefined {
  const label = revisionOf(pod);
  const { annotations } = pod.metadata;
  const record = parseState(conditionOf(pod, COPIES_CONDITION)?.message);
  const inPlace = record?.revision === label ? record : parseState(annotations?.[IN_PLACE_STATE_ANNOTATION]);
  if (inPlace?.revision === label) return { ...inPlace, isHot: false };
  const hot = parseState(annotations?.[HOT_PATCH_STATE_ANNOTATION]);
  return hot?.revision === label ? { ...hot, isHot: true } : undefined;
}

/** Annotations for a patch. */
export const FORGET_UPDATE_STATE = {
  [IN_PLACE_STATE_ANNOTATION]: null,
  [IN_PLACE_GRACE_ANNOTATION]: null,
  [HOT_PATCH_STATE_ANNOTATION]: null,
};

/** Unparsed, to tell whether any has changed. */
export const listUpdateStateTexts = ({ metadata }: Pod): (string | undefined)[] =>
  Object.keys(FORGET_UPDATE_STATE).map((key) => metadata.annotations?.[key]);

/** For a message about a pod that another operator has left in its grace period. */
export const END_GRACE_ADVICE = `remove its annotation ${IN_PLACE_GRACE_ANNOTATION}`;

/** When the pod got its revision. A later step of that update does not count, nor does another update that was given up. */
export function revisionTimestampOf(pod: Pod): string | undefined {
  const patch = imagePatchOf(pod);
  return patch?.revisionTimestamp ?? patch?.updateTimestamp ?? pod.metadata.creationTimestamp;
}

export type InPlaceStage =
  /** No in-place update is in progress. */
  | { stage: 'none' }
  /** The readiness gate is False for an update to `revision`. The grace period started at `sinceMs`. */
  | { stage: 'grace'; revision: string; sinceMs: number }
  /**
   * Label and images are new; the restart is not confirmed. With `untilMs`, the stage ends then unless the pod changes.
   * With `mayOpenGate`, the kubelet keeps the pod unready by itself until the new containers are.
   */
  | { stage: 'restarting'; revision: string; untilMs?: number; mayOpenGate?: true }
  /** The next patch is due: for the next container of an ordered update, or for the next step of `delivery`. */
  | { stage: 'next'; revision: string; delivery?: Delivery }
  /** The restart is confirmed. The readiness gate, if the pod has one, is still False. */
  | { stage: 'restarted'; revision: string };

/** Shared to avoid an allocation in the common case. */
const NO_STAGE = { stage: 'none' } as const;

function findClosedReadinessGate(pod: Pod): Condition | undefined {
  const condition = conditionOf(pod, READINESS_GATE);
  return condition?.status === 'False' && condition.reason !== GATE_WAITING_REASON ? condition : undefined;
}

/** Caches each updated pod's stage before and after its completion deadline. Stores replace a pod object when it changes. */
const stageCache = new WeakMap<Pod, { deadlineMs: number; before: InPlaceStage; after: InPlaceStage }>();

/**
 * Returns the stage of the pod's in-place update. BCS operators write the revision label and a grace annotation before
 * the images, so a pod with that annotation is still in its grace period.
 */
export function inPlaceStageOf(pod: Pod, nowMs: number): InPlaceStage {
  if (pod.metadata.annotations?.[IN_PLACE_STATE_ANNOTATION] === undefined) return readStage(pod, nowMs);
  let cached = stageCache.get(pod);
  if (cached === undefined) {
    const before = readStage(pod, 0);
    const deadlineMs = completionDeadlineMs(before) ?? 0;
    cached = { deadlineMs, before, after: deadlineMs === 0 ? before : readStage(pod, deadlineMs) };
    stageCache.set(pod, cached);
  }
  return nowMs < cached.deadlineMs ? cached.before : cached.after;
}

/** The time at which a pod with an ambiguous status counts as restarted; undefined for all other pods. */
export const completionDeadlineMs = (stage: InPlaceStage): number | undefined =>
  stage.stage === 'restarting' ? stage.untilMs : undefined;

function readStage(pod: Pod, nowMs: number): InPlaceStage {
  const label = revisionOf(pod);
  const closed = findClosedReadinessGate(pod);
  const bcsGrace = parseObject(pod.metadata.annotations?.[IN_PLACE_GRACE_ANNOTATION]);
  if (bcsGrace !== undefined) {
    const { updateTimestamp = '' } = parseState(pod.metadata.annotations?.[IN_PLACE_STATE_ANNOTATION]) ?? {};
    return { stage: 'grace', revision: label, sinceMs: Date.parse(updateTimestamp) || 0 };
  }
  const gate = identifyClosedGate(pod, label);
  if (gate === undefined || gate === imagePatchOf(pod)?.earlierGate) return stageOfPatch(pod, closed, nowMs);
  return { stage: 'grace', revision: closed!.message!, sinceMs: Date.parse(closed!.lastTransitionTime ?? '') || 0 };
}

/** Undefined unless Holdfast has closed the readiness gate for an update to another revision than this one. */
export function identifyClosedGate(pod: Pod, revision: string): string | undefined {
  const { reason, message = '', lastTransitionTime } = findClosedReadinessGate(pod) ?? {};
  const isForOther = reason === GATE_CLOSED_REASON && message !== revision && looksLikeRevisionName(message);
  return isForOther ? `${message}/${lastTransitionTime}` : undefined;
}

/** The stage of the pod's last image patch, ignoring any grace period that has since started for another update. */
export const patchStageOf = (pod: Pod, nowMs: number): StageOfPatch =>
  stageOfPatch(pod, findClosedReadinessGate(pod), nowMs);

type StageOfPatch = Exclude<InPlaceStage, { stage: 'grace' }>;

function stageOfPatch(pod: Pod, closed: Condition | undefined, nowMs: number): StageOfPatch {
  const patch = imagePatchOf(pod);
  if (patch !== undefined) {
    const { revision, delivery } = patch;
    // A container that an earlier update has broken waits for this delivery, so that must not wait for the container.
    if (isDelivering(delivery)) return stageOfDelivery(revision, delivery, nowMs);
    const untilMs = completesAtMs(pod, patch);
    if (untilMs === NOT_APPLIED)
      return {
        stage: 'restarting',
        revision,
        ...(closed && mayOpenEarly(pod, patch, closed) && { mayOpenGate: true }),
      };
    if (untilMs > nowMs) return { stage: 'restarting', revision, untilMs };
    if (hasNextContainer(patch)) return { stage: 'next', revision };
  }
  // The kubelet stops such a container, whenever the policy was applied to the pod.
  if (listBrokenPins(pod).length > 0) return { stage: 'restarting', revision: revisionOf(pod) };
  return closed === undefined ? NO_STAGE : { stage: 'restarted', revision: revisionOf(pod) };
}

const stageOfDelivery = (revision: string, delivery: Delivery, nowMs: number): StageOfPatch =>
  delivery.untilMs > nowMs && !delivery.awaitsSync
    ? { stage: 'restarting', revision, untilMs: delivery.untilMs }
    : { stage: 'next', revision, delivery };

/** A reload leaves the pod Ready, so `minReadySeconds` counts from this time too. 0 if the last update was none. */
export const reloadedAtMs = (pod: Pod): number =>
  (pod.metadata.annotations?.[CONFIG_ANNOTATION] ?? pod.metadata.annotations?.[IMPLICIT_CONFIG_ANNOTATION]) ===
  undefined
    ? 0
    : (imagePatchOf(pod)?.delivery?.untilMs ?? 0);

/** Holdfast writes a revision name as the readiness gate's message. BCS operators leave it empty or write prose. */
const looksLikeRevisionName = (message: string): boolean => /^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$/.test(message);

const hasNextContainer = ({ pending = [] }: ImagePatch): boolean => pending.length > 0;

/**
 * A gate that opens only after the restart would make Ready wait for one more sync of the kubelet. It can open once the new
 * containers run, because their probes then keep the pod out of service, or once the sync that stops the old ones has begun.
 */
const mayOpenEarly = (pod: Pod, patch: ImagePatch, gate: Condition): boolean =>
  !hasNextContainer(patch) &&
  listBrokenPins(pod).length === 0 &&
  (completesAtMs(pod, patch, true) === APPLIED || isBeingRestarted(pod, patch, gate));

/**
 * The kubelet reports the patch's generation as its sync begins, and computes Ready only in the next. If this one fails, the
 * old container becomes Ready, and the gate is closed again with another reason. For startup probes, see startup-probe.ts.
 */
const isBeingRestarted = (pod: Pod, patch: ImagePatch, { reason }: Condition): boolean =>
  patch.leavesGateOpen === true &&
  reason === GATE_CLOSED_REASON &&
  isPatchObserved(pod, patch) === true &&
  conditionOf(pod, 'Ready')?.status === 'False' &&
  Object.keys(patch.lastContainerStatuses).every((name) =>
    pod.spec.containers.some((each) => each.name === name && each.startupProbe === undefined),
  );

/** The time from which all containers patched so far count as updated. */
function completesAtMs(pod: Pod, patch: ImagePatch, ignoresProbes = false): number {
  const mustBeReady = !hasNextContainer(patch) || patch.policy !== 'OrderedUpdated';
  const names = Object.keys(patch.lastContainerStatuses);
  const times = names.map((name) => {
    // Its record is from an earlier update, which may have broken it.
    if (patch.pending?.includes(name)) return APPLIED;
    if (name === LOADER_CONTAINER && getLoadFailure(pod) !== undefined) return NOT_APPLIED;
    const status = containerStatusOf(pod, name);
    const isUp = status?.state?.running !== undefined && (status.ready || !mustBeReady || ignoresProbes);
    if (!isUp) return NOT_APPLIED;
    return Math.max(
      appliedAtMs(pod, name, patch),
      mustBeReady && !patch.isHot ? readinessTrustedAtMs(pod, name, names) : APPLIED,
    );
  });
  return Math.max(patch.delivery?.untilMs ?? APPLIED, ...times);
}

/**
 * Whether the pod's last image patch is incomplete, regardless of the readiness gate. A restart may be in progress or
 * still to come, so setting the readiness gate True would send traffic to a pod that is about to stop.
 */
export function isPatchPending(pod: Pod, nowMs: number): boolean {
  const { stage } = patchStageOf(pod, nowMs);
  return stage === 'restarting' || stage === 'next';
}

/** Whether the readiness gate may be set True: the restart is confirmed, or no restart is expected. */
export const canOpenReadinessGate = (pod: Pod, nowMs: number): boolean =>
  getReadinessGateState(pod) === 'absent' ||
  (getReadinessGateState(pod) === 'closed' && isGateDue(inPlaceStageOf(pod, nowMs)));

const isGateDue = (stage: InPlaceStage): boolean =>
  stage.stage === 'restarted' || (stage.stage === 'restarting' && stage.mayOpenGate === true);
