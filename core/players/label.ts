/**
 * Decides what the leader writes on a pod after it has queried the game. An answer gives the label `empty` or `occupied`.
 * Without one, a game that has yet to answer is `starting`, and any other keeps its label until it is `silent`.
 * For example, an `occupied` server stays so for 30 s without an answer, is then `silent`, and `starting` after a restart.
 * See docs/adr/0054-player-counts.md.
 */
import {
  ANSWERS_UNTIL_ANNOTATION,
  PLAYERS_LABEL,
  PLAYERS_SINCE_ANNOTATION,
  WAS_EMPTY_ANNOTATION,
} from '../../crds/api.ts';
import type { WorkloadOrGuard } from '../../crds/game-workload.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { containerStatusOf, runningContainers } from '../pods/containers.ts';
import { startedAtMs } from '../pods/game-containers.ts';
import { isDelivering } from '../pods/in-place/delivery.ts';
import { preconditions } from '../pods/in-place/patches.ts';
import { imagePatchOf } from '../pods/in-place/state.ts';
import { isUnanswered, type PlayerState, playerStateOf } from '../pods/player-state.ts';
import { revisionOf } from '../pods/predicates.ts';
import { formatRfc3339, parseTimestampMs } from '../util/timestamps.ts';

/** A game does not answer while it loads a map or saves. */
export const SILENT_AFTER_MS = 30_000;
/** Later, the map changes of a thousand updated servers would hold their rollout up for good. */
const PROBATION_MS = 120_000;
/** Most updates end within this time, and then need no write for their first answers. */
const UNRECORDED_MS = 5_000;

export const playersSinceMs = ({ metadata }: Pod): number =>
  parseTimestampMs(metadata.annotations?.[PLAYERS_SINCE_ANNOTATION]) || 0;

const recordedUntilMs = ({ metadata }: Pod): number =>
  parseTimestampMs(metadata.annotations?.[ANSWERS_UNTIL_ANNOTATION]) || 0;

/** Whether the pod records an answer from after the last start of these containers. */
export const hasAnsweredSinceStart = (pod: Pod, containers: readonly string[]): boolean =>
  Math.max(playersSinceMs(pod), recordedUntilMs(pod) - SILENT_AFTER_MS) >= startedAtMs(pod, containers);

/** When the pod was last patched by an update, or else created. */
export const changedAtMs = (pod: Pod): number =>
  parseTimestampMs(imagePatchOf(pod)?.updateTimestamp ?? pod.metadata.creationTimestamp) || 0;

/**
 * The latest time at which a `starting` game may have answered. That label stays until an update in place has ended, so
 * later answers are recorded in an annotation.
 */
export function getAnswersUntilMs(pod: Pod, games: readonly string[]): number {
  const recordedMs = recordedUntilMs(pod);
  const patch = imagePatchOf(pod);
  // Only the patch of a container sets the label. One that delivers files must not make a hung game wait again.
  if (patch === undefined || isDelivering(patch.delivery)) return recordedMs;
  return Math.max(recordedMs, changedAtMs(pod) + UNRECORDED_MS, startedAtMs(pod, games) + UNRECORDED_MS);
}

/** Returns undefined if the pod's record covers an answer at this time. */
export function buildAnswerPatch(pod: Pod, games: readonly string[], nowMs: number): object | undefined {
  if (nowMs <= getAnswersUntilMs(pod, games)) return undefined;
  const annotations = { [ANSWERS_UNTIL_ANNOTATION]: formatRfc3339(nowMs + SILENT_AFTER_MS) };
  return { metadata: { uid: pod.metadata.uid, annotations } };
}

/** A server that has just been updated is silent from its first missed query, or a short canary step would pass it. */
export function isOnProbation(pod: Pod, { status = {} }: WorkloadOrGuard, nowMs: number): boolean {
  const isRollingOut = revisionOf(pod) === status.updateRevision && status.updateRevision !== status.currentRevision;
  return isRollingOut && nowMs < Math.max(changedAtMs(pod), playersSinceMs(pod)) + PROBATION_MS;
}

/** What the leader knows about a game that has missed a query. */
export interface MissedQuery {
  /** Whether it is the one that last answered. `maybeNew` rests on a guess at the game's container. */
  process: 'same' | 'maybeNew' | 'new';
  lastAnswer: 'none' | 'empty' | 'mayHavePlayers';
  /** `long` is `SILENT_AFTER_MS`, or one query during probation. */
  silence: 'short' | 'long';
}

/** The first row that applies gives the label. Without one, the label stays. */
const AFTER_MISSED_QUERY: [applies: (missed: MissedQuery) => boolean, label: PlayerState][] = [
  [({ process }) => process === 'new', 'starting'],
  [({ lastAnswer }) => lastAnswer === 'none', 'starting'],
  // A guess must not erase a player.
  [({ process, lastAnswer }) => process === 'maybeNew' && lastAnswer === 'empty', 'starting'],
  [({ silence }) => silence === 'long', 'silent'],
];

export function nextPlayerState(
  current: PlayerState | undefined,
  result: number | MissedQuery,
): PlayerState | undefined {
  if (typeof result === 'number') return result === 0 ? 'empty' : 'occupied';
  return AFTER_MISSED_QUERY.find(([applies]) => applies(result))?.[1] ?? current;
}

/** Returns the merge patch, or undefined if the pod records that state. `lastCount` may be newer than the label. */
export function buildPlayerStatePatch(
  pod: Pod,
  state: PlayerState | undefined,
  nowMs: number,
  lastCount?: number,
): object | undefined {
  const current = playerStateOf(pod);
  // Whoever sees that restart later must not take this player for one of the process before.
  const restarted = runningContainers(pod.spec).flatMap(({ name }) =>
    containerStatusOf(pod, name)?.restartCount ? name : [],
  );
  const isAfterRestart = state === 'occupied' && !hasAnsweredSinceStart(pod, restarted);
  if (state === current && !isAfterRestart) return undefined;
  const since = state === undefined ? null : formatRfc3339(nowMs);
  // `minReadySeconds` counts from this time, so only the start or the end of a game's answers renews it.
  const isNewPeriod = since === null || state === 'silent' || isUnanswered(state) !== isUnanswered(current);
  const isAfterEmpty =
    state === 'silent' && (lastCount === undefined ? (current ?? 'empty') === 'empty' : lastCount === 0);
  const isAnnotated = isAfterEmpty || pod.metadata.annotations?.[WAS_EMPTY_ANNOTATION] !== undefined;
  const changes = {
    ...(isNewPeriod && { [PLAYERS_SINCE_ANNOTATION]: since }),
    ...(isAnnotated && { [WAS_EMPTY_ANNOTATION]: isAfterEmpty ? 'true' : null }),
    ...(pod.metadata.annotations?.[ANSWERS_UNTIL_ANNOTATION] && { [ANSWERS_UNTIL_ANNOTATION]: null }),
    ...(isAfterRestart && !isNewPeriod && { [ANSWERS_UNTIL_ANNOTATION]: formatRfc3339(nowMs + SILENT_AFTER_MS) }),
  };
  const annotations = Object.keys(changes).length > 0 && { annotations: changes };
  return { metadata: { ...preconditions(pod), labels: { [PLAYERS_LABEL]: state ?? null }, ...annotations } };
}
