/**
 * Decides when the kubelet has applied an image patch to a container. The pod status does not show which spec a
 * container was started from, so this compares the stored spec and the status with a record taken at the time of the
 * patch.
 * See docs/adr/0011-in-place-completion.md.
 */
import type { ContainerStatus, Pod } from '../../../crds/kubernetes.ts';
import { parseTimestampMs } from '../../util/timestamps.ts';
import { containerStatusOf, findContainer, terminationGraceSecondsOf } from '../containers.ts';
import { digestOf, IMAGE_FAILURE_REASONS, sameImage } from '../images.ts';

/** How long a kubelet may take to receive a pod update and report the result, including clock skew. */
export const KUBELET_MARGIN_MS = 30_000;
/** Exit codes of a process that handled SIGTERM or was terminated by it. */
const GRACEFUL_EXIT_CODES: ReadonlySet<number | undefined> = new Set([0, 143]);

/** The completion time when the status is conclusive. */
export const APPLIED = 0;
/** The completion time when only a status change can complete the patch. */
export const NOT_APPLIED = Number.POSITIVE_INFINITY;

/** A container just before its image was patched. BCS records only `imageID`. */
export interface RecordedContainer {
  imageID?: string;
  containerID?: string;
  restartCount?: number;
  /** The stored spec image that the container was started from, if known. */
  specImage?: string;
  /** The image name that the runtime reported. */
  statusImage?: string;
  /** Set if the patch replaced one that was not yet applied, whose image may still start. */
  replacesPatch?: true;
  /** Set if the container's previous image could not be pulled, so that image is not about to start. */
  pullFailed?: true;
  /** Set if the container has new inputs, which only a new process reads. It says whether the old one was running. */
  mustRestart?: 'running' | 'down';
  /** On a record carried over from an earlier patch: the time of that patch. */
  updateTimestamp?: string;
  /** On a record carried over from a hot patch, which may keep the container ID. */
  isHot?: boolean;
}

/** The part of the state annotation that completion depends on. */
export interface RecordedPatch {
  updateTimestamp: string;
  lastContainerStatuses: Record<string, RecordedContainer>;
  podGeneration?: number;
  isHot: boolean;
}

interface Evidence {
  recorded: RecordedContainer;
  status: ContainerStatus;
  /** The image in the stored spec, after admission. */
  image: string;
  isHot: boolean;
  replacesPatch: boolean;
  /** Whether the kubelet has received the patch; undefined if it reports no observedGeneration. */
  isObserved: boolean | undefined;
  patchedAtMs: number;
  /** NaN unless the container is running. */
  startedAtMs: number;
  /** The longest time that the kubelet spends stopping the patched containers. */
  stopMs: number;
}

const specImageOf = (pod: Pod, name: string): string | undefined => findContainer(pod.spec, name)?.image;

/** Records a container whose image is about to be patched. `previous` is the pod's last image patch. */
export function recordContainer(
  pod: Pod,
  name: string,
  previous: RecordedPatch | undefined,
  nowMs: number,
): RecordedContainer {
  const { imageID, containerID, restartCount, image: statusImage, state } = containerStatusOf(pod, name) ?? {};
  const pullFailed = IMAGE_FAILURE_REASONS.has(state?.waiting?.reason ?? '') || undefined;
  const current = { imageID, containerID, restartCount, statusImage, pullFailed };
  const earlier = previous?.lastContainerStatuses[name];
  if (previous === undefined || earlier === undefined || appliedAtMs(pod, name, previous) <= nowMs) {
    return { ...current, specImage: specImageOf(pod, name) };
  }
  const isUnchanged = earlier.containerID === containerID && earlier.imageID === imageID;
  return {
    ...current,
    specImage: isUnchanged ? earlier.specImage : undefined,
    replacesPatch: true,
  };
}

/**
 * The time from which the patch counts as applied to the container, if its status stays as it is: `APPLIED`, `NOT_APPLIED`, or
 * a deadline in epoch milliseconds if the status is ambiguous. The caller checks that the container is running and ready.
 */
export function appliedAtMs(pod: Pod, name: string, patch: RecordedPatch): number {
  const evidence = collectEvidence(pod, name, patch);
  if (evidence === undefined) return NOT_APPLIED;
  const { mustRestart, containerID } = evidence.recorded;
  return mustRestart && containerID === evidence.status.containerID ? NOT_APPLIED : judgeEvidence(pod, patch, evidence);
}

function judgeEvidence(pod: Pod, patch: RecordedPatch, evidence: Evidence): number {
  const { recorded, image, replacesPatch, isObserved, patchedAtMs, startedAtMs, stopMs } = evidence;
  // Admission left the stored image as it was, so the kubelet has nothing to do.
  if (!replacesPatch && recorded.specImage === image) return APPLIED;
  if (!replacesPatch && hasNewImageID(evidence)) return APPLIED;
  if (isObserved === false) return NOT_APPLIED;
  if (hasSwitchedToSpecImage(evidence)) return APPLIED;
  if (isSameContainer(evidence)) {
    if (isRevertObserved(evidence)) return APPLIED;
    if (!mayNeedNoRestart(evidence)) return NOT_APPLIED;
  } else if (wasStartedFromSpec(evidence) || hasUpdatedSibling(pod, patch, recorded)) {
    return APPLIED;
  }
  // By this time the kubelet would have stopped a container that does not match the spec.
  return Math.max(patchedAtMs, startedAtMs || 0) + stopMs + KUBELET_MARGIN_MS;
}

/** Undefined while the runtime has no such container. */
function collectEvidence(pod: Pod, name: string, patch: RecordedPatch): Evidence | undefined {
  const recorded = patch.lastContainerStatuses[name];
  const status = containerStatusOf(pod, name);
  if (recorded === undefined || !status?.containerID) return undefined;
  return {
    recorded,
    status,
    image: specImageOf(pod, name) ?? '',
    isHot: patch.isHot || recorded.isHot === true,
    replacesPatch: recorded.replacesPatch === true,
    isObserved: isPatchObserved(pod, patch),
    patchedAtMs: parseTimestampMs(recorded.updateTimestamp ?? patch.updateTimestamp) || 0,
    startedAtMs: parseTimestampMs(status.state?.running?.startedAt),
    stopMs: stopTimeMs(pod, patch, recorded),
  };
}

/** `podGeneration` is a prediction: the pod does not reach it if admission leaves the spec unchanged. */
export function isPatchObserved({ metadata: { generation }, status }: Pod, patch: RecordedPatch): boolean | undefined {
  if (!generation || !status?.observedGeneration) return undefined;
  return status.observedGeneration >= Math.min(generation, patch.podGeneration ?? generation);
}

/** The kubelet stops changed containers one at a time, and each may use the whole grace period. */
export function stopTimeMs({ spec }: Pod, patch: RecordedPatch, recorded: RecordedContainer): number {
  return terminationGraceSecondsOf(spec) * 1000 * patchedTogether(patch, recorded).length;
}

/** The names of the containers that were patched in the same write, including this one. */
const patchedTogether = ({ lastContainerStatuses: all }: RecordedPatch, recorded: RecordedContainer): string[] =>
  Object.keys(all).filter((name) => all[name]?.updateTimestamp === recorded.updateTimestamp);

/** The kubelet stops all changed containers before it starts any. Once one has its new image, no outdated one still runs. */
function hasUpdatedSibling(pod: Pod, patch: RecordedPatch, recorded: RecordedContainer): boolean {
  return patchedTogether(patch, recorded).some((name) => {
    const sibling = collectEvidence(pod, name, patch);
    return sibling !== undefined && !sibling.isHot && !sibling.replacesPatch && hasNewImageID(sibling);
  });
}

/** BCS records no container ID, so only the start time can tell. */
function isSameContainer({ recorded, status, startedAtMs, patchedAtMs }: Evidence): boolean {
  const lacksID = recorded.containerID === undefined && recorded.specImage === undefined;
  return lacksID ? startedAtMs < patchedAtMs : recorded.containerID === status.containerID;
}

/** Only a hot patch changes the image of an existing container. */
function hasNewImageID({ recorded, status, isHot }: Evidence): boolean {
  if (!recorded.imageID || recorded.imageID === status.imageID) return false;
  return isHot || recorded.containerID !== status.containerID;
}

/** False is not conclusive: the runtime may report another tag or digest of the same image. */
function hasSpecContent({ recorded, status, image }: Evidence): boolean {
  const digest = digestOf(image);
  if (digest !== undefined && digest === digestOf(status.imageID)) return true;
  return sameImage(status.image, image) || (recorded.specImage === image && recorded.imageID === status.imageID);
}

/** The status shows the spec's image now, and showed something else before the patch. */
function hasSwitchedToSpecImage(evidence: Evidence): boolean {
  const { recorded, status, image, isHot } = evidence;
  if (isSameContainer(evidence) && !isHot) return false;
  if (recorded.imageID !== status.imageID) return hasSpecContent(evidence);
  return sameImage(status.image, image) && !sameImage(recorded.statusImage ?? image, image);
}

/** A pod's syncs do not overlap: a container that still runs when the kubelet reports the revert was never stopped. */
function isRevertObserved(evidence: Evidence): boolean {
  const { recorded, image, isObserved } = evidence;
  return recorded.specImage === image && isObserved === true && hasSpecContent(evidence);
}

/** Without a recorded spec image, the patch may have been a revert, or admission may have pinned the previous digest. */
function mayNeedNoRestart(evidence: Evidence): boolean {
  const { recorded, image, replacesPatch } = evidence;
  if (hasSpecContent(evidence)) return true;
  return recorded.specImage === undefined && (replacesPatch || digestOf(image) !== undefined);
}

/** Distinguishes a restart for this patch from a crash restart, and from a restart for the replaced patch. */
function wasStartedFromSpec(evidence: Evidence): boolean {
  const { recorded, status, replacesPatch, patchedAtMs, startedAtMs, stopMs } = evidence;
  const outdatedSpecUntilMs = patchedAtMs + KUBELET_MARGIN_MS + (replacesPatch ? stopMs : 0);
  if (recorded.pullFailed || startedAtMs > outdatedSpecUntilMs) return true;
  if (replacesPatch) return hasSpecContent(evidence);
  const exit = status.lastState?.terminated;
  if (recorded.mustRestart === 'down') return startedAtMs >= patchedAtMs;
  // The kubelet may remove the old container before it has reported its end.
  if (recorded.mustRestart && exit === undefined) return startedAtMs >= patchedAtMs && hasSpecContent(evidence);
  // A restart that keeps the image has no better evidence, and many games end with another code.
  const wasStopped = recorded.mustRestart !== undefined || GRACEFUL_EXIT_CODES.has(exit?.exitCode);
  return wasStopped && parseTimestampMs(exit?.finishedAt) >= patchedAtMs;
}
