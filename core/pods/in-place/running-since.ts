/** Says since when a pod runs the revision of its label. An update in place changes the label first. */
import type { Pod } from '../../../crds/kubernetes.ts';
import type { CanaryPod } from '../../hooks/live-arguments.ts';
import { controllerOf } from '../../util/ownership.ts';
import { parseTimestampMs } from '../../util/timestamps.ts';
import { containerStatusOf, listStartsMs } from '../containers.ts';
import { getLoadFailure, LOADER_CONTAINER } from '../hot-patch/loader-status.ts';
import { isTerminal } from '../predicates.ts';
import { findUnapplied, isInBcsGracePeriod } from './container-writes.ts';
import { isDelivering } from './delivery.ts';
import { type ImagePatch, imagePatchOf } from './state.ts';

/** When the pod last got a revision that changed only its metadata or resources. Its status does not show that. */
export const RELABELED_ANNOTATION = 'holdfast.dev/relabeled-at';

export const getRelabeledAtMs = ({ metadata }: Pod): number =>
  parseTimestampMs(metadata.annotations?.[RELABELED_ANNOTATION]) || 0;

/** Kubernetes rounds times down to seconds, and the node has its own clock. */
const CLOCK_MARGIN_MS = 2_000;
/** Nothing reports when a process that keeps running has loaded its new files. */
const RELOAD_MARGIN_MS = 30_000;

/** `earlier` is what the same name and revision showed before, because a status forgets all but the last start. */
export function toCanaryPod(pod: Pod, nowMs: number, earlier?: CanaryPod): CanaryPod {
  const patch = imagePatchOf(pod);
  const relabeledAtMs = getRelabeledAtMs(pod);
  const isUpdatedInPlace = patch !== undefined || relabeledAtMs > 0;
  const starts = [findStartMs(pod, isUpdatedInPlace), relabeledAtMs, patch ? findPatchedAtMs(pod, patch, nowMs) : 0];
  const isPending = isInBcsGracePeriod(pod) || (patch !== undefined && isIncomplete(pod, patch));
  const isReloaded = patch && (patch.isHot || patch.reloads || LOADER_CONTAINER in patch.lastContainerStatuses);
  const startMs = Math.max(...starts);
  const sinceMs = startMs + (isReloaded ? RELOAD_MARGIN_MS : CLOCK_MARGIN_MS);
  return {
    name: pod.metadata.name,
    startMs: isPending ? Infinity : Math.min(startMs - CLOCK_MARGIN_MS, earlier?.startMs ?? Infinity),
    sinceMs: isPending ? Infinity : Math.min(sinceMs, earlier?.sinceMs ?? Infinity),
    untilMs: isTerminal(pod) ? findEndMs(pod) || nowMs : Infinity,
    isUpdatedInPlace: isUpdatedInPlace || earlier?.isUpdatedInPlace === true,
    isNameReused: controllerOf(pod)?.kind === 'GameStatefulSet' || earlier?.isNameReused === true,
  };
}

/** Some games exit after each match, and are restarted in their pod. */
function findStartMs(pod: Pod, isUpdatedInPlace: boolean): number {
  const hasRestarted = pod.status?.containerStatuses?.some(({ restartCount = 0 }) => restartCount > 0);
  const createdAtMs = hasRestarted && !isUpdatedInPlace ? parseTimestampMs(pod.metadata.creationTimestamp) : 0;
  return createdAtMs || Math.max(...(listStartsMs(pod) ?? [Infinity]));
}

const findEndMs = ({ status }: Pod): number =>
  Math.max(0, ...(status?.containerStatuses ?? []).map(({ state }) => parseTimestampMs(state?.terminated?.finishedAt)));

const isIncomplete = (pod: Pod, { pending = [], delivery }: ImagePatch): boolean =>
  pending.length > 0 || isDelivering(delivery) || getLoadFailure(pod) !== undefined;

function findPatchedAtMs(pod: Pod, patch: ImagePatch, nowMs: number): number {
  const { delivery, updateTimestamp, lastContainerStatuses } = patch;
  const starts = Object.keys(lastContainerStatuses).map((name) => {
    const startedAt = containerStatusOf(pod, name)?.state?.running?.startedAt;
    return startedAt === undefined || findUnapplied(pod, name, nowMs) ? Infinity : parseTimestampMs(startedAt);
  });
  return Math.max(parseTimestampMs(updateTimestamp) || 0, delivery?.untilMs ?? 0, ...starts);
}
