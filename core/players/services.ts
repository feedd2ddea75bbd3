/** What the planner and the admission server share about `spec.players.leaveServices`. */
import { EVICTION_REFUSED_ANNOTATION } from '../../crds/api.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { formatRfc3339, parseTimestampMs } from '../util/timestamps.ts';

const RENEW_AFTER_MS = 60_000;
/** Nobody reports that a drain was given up. An autoscaler may try again only after several minutes. */
const DRAIN_ENDS_AFTER_MS = 600_000;

const refusedAtMs = ({ metadata }: Pod): number =>
  parseTimestampMs(metadata.annotations?.[EVICTION_REFUSED_ANNOTATION]) || 0;

export const drainEndsAtMs = (pod: Pod): number => refusedAtMs(pod) + DRAIN_ENDS_AFTER_MS;

/** The merge patch that tells the planner of a drain, if one is due. A cordon alone does not mean that the pod must go. */
export function buildRefusalPatch(pod: Pod, { spec }: GameWorkload, nowMs: number): object | undefined {
  if (!spec.players?.leaveServices || nowMs < refusedAtMs(pod) + RENEW_AFTER_MS) return undefined;
  return { metadata: { uid: pod.metadata.uid, annotations: { [EVICTION_REFUSED_ANNOTATION]: formatRfc3339(nowMs) } } };
}
