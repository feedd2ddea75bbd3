/** Says since when a pod runs the revision of its label. An update in place changes the label first. */
import type { Pod } from '../../../crds/kubernetes.ts';
import type { CanaryPod } from '../../hooks/live-arguments.ts';
import { parseTimestampMs } from '../../util/timestamps.ts';
import { containerStatusOf, listStartsMs } from '../containers.ts';
import { getLoadFailure, LOADER_CONTAINER } from '../hot-patch/loader-status.ts';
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

/** A pod that is not Ready counts too, because its errors may be the reason. */
export function toCanaryPod(pod: Pod, runCreatedAtMs: number, nowMs: number): CanaryPod {
  const patch = imagePatchOf(pod);
  const relabeledAtMs = getRelabeledAtMs(pod);
  const starts = [...(listStartsMs(pod) ?? [Infinity]), relabeledAtMs, patch ? findPatchedAtMs(pod, patch, nowMs) : 0];
  const startMs = isInBcsGracePeriod(pod) ? Infinity : Math.max(...starts);
  const isReloaded = patch && (patch.isHot || patch.reloads || LOADER_CONTAINER in patch.lastContainerStatuses);
  return {
    name: pod.metadata.name,
    sinceMs: startMs + (isReloaded ? RELOAD_MARGIN_MS : CLOCK_MARGIN_MS),
    isUpdatedInPlace: patch !== undefined || relabeledAtMs > 0,
    isAwaited: startMs <= runCreatedAtMs + CLOCK_MARGIN_MS,
  };
}

function findPatchedAtMs(pod: Pod, patch: ImagePatch, nowMs: number): number {
  const { pending = [], delivery, updateTimestamp, lastContainerStatuses } = patch;
  if (pending.length > 0 || isDelivering(delivery) || getLoadFailure(pod) !== undefined) return Infinity;
  const starts = Object.keys(lastContainerStatuses).map((name) => {
    const startedAt = containerStatusOf(pod, name)?.state?.running?.startedAt;
    return startedAt === undefined || findUnapplied(pod, name, nowMs) ? Infinity : parseTimestampMs(startedAt);
  });
  return Math.max(parseTimestampMs(updateTimestamp) || 0, delivery?.untilMs ?? 0, ...starts);
}
