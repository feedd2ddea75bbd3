/**
 * Decides what is recorded on a pod after a query of its game. An answer gives `empty` or `occupied`. Without one, a game
 * that has yet to answer is `starting`, and any other keeps its state until it is `silent`.
 * For example, an `occupied` server stays so for 30 s without an answer, is then `silent`, and `starting` after a restart.
 * See docs/adr/0054-player-counts.md.
 */
import type { WorkloadOrGuard } from '../../crds/game-workload.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { isMarkedEvictable, planEmptyAnnotations } from '../claims/autoscalers.ts';
import { classifyContainers, isAnyRunning, startedAtMs } from '../pods/game-containers.ts';
import { isDelivering } from '../pods/in-place/delivery.ts';
import { preconditions } from '../pods/in-place/patches.ts';
import { imagePatchOf } from '../pods/in-place/state.ts';
import {
  answerOf,
  forgetAnswer,
  isOccupiedOrSilent,
  type PlayerState,
  playersSinceMs,
  recordAnswer,
} from '../pods/player-state.ts';
import { revisionOf } from '../pods/predicates.ts';
import { formatRfc3339, parseTimestampMs } from '../util/timestamps.ts';

/** A game does not answer while it loads a map or saves. */
export const SILENT_AFTER_MS = 30_000;
/** Later, the map changes of a thousand updated servers would hold their rollout up for good. */
const PROBATION_MS = 120_000;
/** Most updates end within this time, and then need only one write for their first answers. */
const UNRECORDED_MS = 5_000;

/** When the pod was last patched by an update, or else created. Unlike `revisionTimestampOf`, each step of an update counts. */
export const changedAtMs = (pod: Pod): number =>
  parseTimestampMs(imagePatchOf(pod)?.updateTimestamp ?? pod.metadata.creationTimestamp) || 0;

/** Until then, a game that an update has restarted may report 0 players and stay `starting`. */
export function getUnrecordedUntilMs(pod: Pod, games: readonly string[]): number {
  const patch = imagePatchOf(pod);
  // Only the patch of a container makes a game `starting`. One that delivers files must not make a hung game wait again.
  if (patch === undefined || isDelivering(patch.delivery)) return 0;
  return Math.max(changedAtMs(pod), startedAtMs(pod, games)) + UNRECORDED_MS;
}

/** A server that has just been updated is silent from its first missed query, or a short canary step would pass it. */
export function isOnProbation(pod: Pod, { status = {} }: WorkloadOrGuard, nowMs: number): boolean {
  const isRollingOut = revisionOf(pod) === status.updateRevision && status.updateRevision !== status.currentRevision;
  return isRollingOut && nowMs < Math.max(changedAtMs(pod), playersSinceMs(pod)) + PROBATION_MS;
}

/** A guess at the game's container may end a count of 0, but must not erase a player. */
export function listAnsweringContainers(pod: Pod, workload: WorkloadOrGuard, hasPlayers: boolean): string[] {
  const { possible, likely } = classifyContainers(pod, workload);
  return !hasPlayers && isAnyRunning(pod, likely) ? likely : possible;
}

/** What a query has found. */
export interface Finding {
  /** Undefined removes the record. */
  state: PlayerState | undefined;
  /** For `silent`. It may be newer than the pod's record. */
  lastCount?: number;
  /** Whether an empty server may be marked `safe-to-evict`. Undefined keeps what it has. */
  evictionWaits?: boolean;
}

/** Returns the merge patch, or undefined if the pod records that already. */
export function buildAnswerPatch(
  pod: Pod,
  workload: WorkloadOrGuard | undefined,
  { state, lastCount, evictionWaits = isMarkedEvictable(pod) }: Finding,
  nowMs: number,
): object | undefined {
  const before = answerOf(pod);
  const toPatch = (changes: object | undefined) => changes && { metadata: { ...preconditions(pod), ...changes } };
  if (state === undefined || workload === undefined) return toPatch(before.state && forgetAnswer(pod));
  if (state === 'silent' && before.state === 'silent') return undefined;
  const wasEmpty = state === 'silent' && (lastCount === undefined ? (before.state ?? 'empty') === 'empty' : !lastCount);
  const hasPlayers = isOccupiedOrSilent(state) && !wasEmpty;
  // The write of the count itself may have failed.
  const countedAt =
    state === 'silent' && lastCount && before.state !== 'occupied' ? formatRfc3339(nowMs) : before.countedAt;
  const answer = { state, wasEmpty, countedAt };
  const record = recordAnswer(pod, answer, listAnsweringContainers(pod, workload, hasPlayers), nowMs);
  const autoscalers = planEmptyAnnotations(pod, workload, state === 'empty' && evictionWaits);
  return toPatch(autoscalers ? { ...record, annotations: { ...record?.annotations, ...autoscalers } } : record);
}
