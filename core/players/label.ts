/**
 * Decides what the leader writes on a pod after it has queried the game. An answer gives the label `empty` or `occupied`.
 * Without one, a game that has yet to answer is `starting`, and any other keeps its label until it is `silent`.
 * For example, an `occupied` server stays so for 30 s without an answer, is then `silent`, and `starting` after a restart.
 * See docs/adr/0054-player-counts.md.
 */
import { GUARD_LABEL, PLAYERS_LABEL, PLAYERS_SINCE_ANNOTATION, UNPLAYED_ANNOTATION } from '../../crds/api.ts';
import type { WorkloadOrGuard } from '../../crds/game-workload.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { preconditions } from '../pods/in-place/patches.ts';
import { imagePatchOf } from '../pods/in-place/state.ts';
import { isNeverOccupied, isUnanswered, type PlayerState, playerStateOf } from '../pods/player-state.ts';
import { revisionOf } from '../pods/predicates.ts';
import { formatRfc3339, parseTimestampMs } from '../util/timestamps.ts';
import { isReadyWithoutCount } from './unseen.ts';

/** A game does not answer while it loads a map or saves. */
export const SILENT_AFTER_MS = 30_000;
/** Later, the map changes of a thousand updated servers would hold their rollout up for good. */
const PROBATION_MS = 120_000;

export const playersSinceMs = ({ metadata }: Pod): number =>
  parseTimestampMs(metadata.annotations?.[PLAYERS_SINCE_ANNOTATION]) || 0;

/** When the pod got its revision. */
export const changedAtMs = (pod: Pod): number =>
  parseTimestampMs(imagePatchOf(pod)?.updateTimestamp ?? pod.metadata.creationTimestamp) || 0;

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
  /** `long` is `SILENT_AFTER_MS`, or one query during probation. `readyWithoutCount` has lasted longer than a start takes. */
  silence: 'short' | 'long' | 'readyWithoutCount';
}

/** The first row that applies gives the label. Without one, the label stays. */
const AFTER_MISSED_QUERY: [applies: (missed: MissedQuery) => boolean, label: PlayerState][] = [
  [({ process }) => process === 'new', 'starting'],
  // Like any silent server, it counts as in service, and a fleet creates another beside it.
  [({ silence }) => silence === 'readyWithoutCount', 'silent'],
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

export interface Findings {
  /** The server has outlasted its rollout. That is recorded only once it stops answering, which saves a write to every pod after each rollout. */
  isProven?: boolean;
  /** This process has answered the leader, which the label does not show if its write has failed. */
  hasAnswered?: boolean;
  /** Whether the server works although it does not answer. Absent if the pod's record of that stays. */
  isWorking?: boolean;
}

/**
 * The value of `UNPLAYED_ANNOTATION`, which an update has set. It stays until the server has had a player, or has outlasted
 * its rollout. Null removes it.
 */
function nextNeverOccupied(pod: Pod, state: PlayerState | undefined, findings: Findings): string | null | undefined {
  if (!isNeverOccupied(pod) && !isReadyWithoutCount(pod)) return undefined;
  // A guard knows of no rollout that a server could outlast, so one answer proves it.
  if (state === 'empty') return pod.metadata.labels?.[GUARD_LABEL] === undefined ? 'true' : null;
  if (!isUnanswered(state) || (findings.isProven && (state !== playerStateOf(pod) || findings.hasAnswered)))
    return null;
  return (findings.isWorking ?? isReadyWithoutCount(pod)) ? 'unknown' : 'true';
}

/** Returns the merge patch, or undefined if the pod has that state. */
export function buildPlayerStatePatch(
  pod: Pod,
  state: PlayerState | undefined,
  nowMs: number,
  findings: Findings = {},
): object | undefined {
  const current = playerStateOf(pod);
  const neverOccupied = nextNeverOccupied(pod, state, findings);
  const isChanged = neverOccupied !== undefined && neverOccupied !== pod.metadata.annotations?.[UNPLAYED_ANNOTATION];
  if (state === current && !isChanged) return undefined;
  const since = state === undefined ? null : formatRfc3339(nowMs);
  const hasSkippedAnswer = current === 'starting' && state === 'silent' && findings.hasAnswered;
  // `minReadySeconds` counts from this time, so only the start or the end of a game's answers renews it.
  const isNewPeriod = since === null || isUnanswered(state) !== isUnanswered(current) || hasSkippedAnswer;
  const changes = {
    ...(isNewPeriod && { [PLAYERS_SINCE_ANNOTATION]: since }),
    ...(isChanged && { [UNPLAYED_ANNOTATION]: neverOccupied }),
  };
  const annotations = Object.keys(changes).length > 0 && { annotations: changes };
  return { metadata: { ...preconditions(pod), labels: { [PLAYERS_LABEL]: state ?? null }, ...annotations } };
}
