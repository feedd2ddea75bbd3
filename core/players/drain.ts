/**
 * What the planner and the admission server share about drains, whose requests are their only sign. Drains that follow each
 * other closely are one wait. Its start is on the pod, because an uncordon can end its HookRun.
 */
import { DRAINS_ANNOTATION, EVICTION_REFUSED_ANNOTATION } from '../../crds/api.ts';
import type { WorkloadOrGuard } from '../../crds/game-workload.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { formatRfc3339, parseTimestampMs } from '../util/timestamps.ts';

export const RENEW_REFUSAL_MS = 60_000;
/** Nobody reports that a drain was given up. An autoscaler may try again only after several minutes. */
const DRAIN_ENDS_AFTER_MS = 600_000;

export const refusedAtMs = ({ metadata }: Pod): number =>
  parseTimestampMs(metadata.annotations?.[EVICTION_REFUSED_ANNOTATION]) || 0;

export const hasRefusal = ({ metadata }: Pod): boolean =>
  metadata.annotations?.[EVICTION_REFUSED_ANNOTATION] !== undefined;

export const drainEndsAtMs = (pod: Pod): number => refusedAtMs(pod) + DRAIN_ENDS_AFTER_MS;

/** Whether an earlier drain was given up. `fallbackMs` is its last sign if the pod has no annotation. */
export const hasDrainEnded = (pod: Pod, fallbackMs: number, nowMs: number): boolean =>
  (refusedAtMs(pod) || fallbackMs) + DRAIN_ENDS_AFTER_MS <= nowMs;

/** Other refusals do not renew this record, so an update cannot connect two drains. */
function readDrains({ metadata }: Pod): { firstMs: number; lastMs: number } {
  const [firstMs, lastMs] = metadata.annotations?.[DRAINS_ANNOTATION]?.split('/').map(parseTimestampMs) ?? [];
  return firstMs && lastMs ? { firstMs, lastMs } : { firstMs: 0, lastMs: 0 };
}

/** When the wait of a drain that asks now has begun, in RFC 3339. */
export function findDrainStart(pod: Pod, nowMs: number): string {
  const { firstMs, lastMs } = readDrains(pod);
  return formatRfc3339(nowMs < lastMs + DRAIN_ENDS_AFTER_MS ? firstMs : nowMs);
}

/** The merge patch that tells the planner and the next review of a refusal, if one is due. A cordon alone does not mean that the pod must go. */
export function buildRefusalPatch(
  pod: Pod,
  { spec }: WorkloadOrGuard,
  nowMs: number,
  isDrain: boolean,
): object | undefined {
  const { leaveServices, maxWaitSeconds } = spec.players ?? {};
  const recordedMs = isDrain ? readDrains(pod).lastMs : refusedAtMs(pod);
  if (!(leaveServices || maxWaitSeconds) || nowMs < recordedMs + RENEW_REFUSAL_MS) return undefined;
  const now = formatRfc3339(nowMs);
  const drains = isDrain && { [DRAINS_ANNOTATION]: `${findDrainStart(pod, nowMs)}/${now}` };
  return { metadata: { uid: pod.metadata.uid, annotations: { [EVICTION_REFUSED_ANNOTATION]: now, ...drains } } };
}

/** Annotations for a patch. */
export const FORGET_DRAINS = { [DRAINS_ANNOTATION]: null };
export const FORGET_REFUSALS = { ...FORGET_DRAINS, [EVICTION_REFUSED_ANNOTATION]: null };

export const hasDrainRecord = (pod: Pod): boolean => readDrains(pod).lastMs > 0;
