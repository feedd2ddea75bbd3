/** Decides what the leader writes on a pod after it has queried the game. See docs/adr/0054-player-counts.md. */
import { GUARD_LABEL, PLAYERS_LABEL, PLAYERS_SINCE_ANNOTATION, UNPLAYED_ANNOTATION } from '../../crds/api.ts';
import type { WorkloadOrGuard } from '../../crds/game-workload.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { preconditions } from '../pods/in-place/patches.ts';
import { imagePatchOf } from '../pods/in-place/state.ts';
import {
  isNeverOccupied,
  isOccupiedOrSilent,
  isUnanswered,
  type PlayerState,
  playerStateOf,
} from '../pods/player-state.ts';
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

interface QueryOutcome {
  /** Absent if there was no answer. */
  players?: number;
  /** The game that last answered no longer runs. */
  hasStopped: boolean;
  /** The same by a guess at the game's container, which must not erase a player. */
  seemsStopped: boolean;
  /** The last answer was 0, which the label `silent` does not show. */
  wasEmpty: boolean;
  /** It has answered since it started, although the write of that label has failed. */
  hasStarted?: boolean;
  /** Since the first of the queries that have failed in a row. */
  unansweredMs: number;
  isOnProbation?: boolean;
  /** For longer than a start takes, it has worked without answering. */
  staysReadyWithoutCount?: boolean;
}

export function nextPlayerState(
  current: PlayerState | undefined,
  {
    players,
    hasStopped,
    seemsStopped,
    wasEmpty,
    hasStarted,
    unansweredMs,
    isOnProbation,
    staysReadyWithoutCount,
  }: QueryOutcome,
): PlayerState | undefined {
  if (players !== undefined) return players === 0 ? 'empty' : 'occupied';
  // Like any silent server, it counts as in service, and a fleet creates another beside it.
  if (staysReadyWithoutCount && !hasStopped) return 'silent';
  if (
    hasStopped ||
    (current === 'starting' && !hasStarted) ||
    (seemsStopped && (wasEmpty || !isOccupiedOrSilent(current)))
  )
    return 'starting';
  return unansweredMs >= SILENT_AFTER_MS || isOnProbation ? 'silent' : current;
}

export interface Findings {
  /** The server has outlasted its rollout. That is recorded only once it stops answering, which saves a write to every pod after each rollout. */
  isProven?: boolean;
  /** This process has answered the leader, which the label does not show if its write has failed. */
  hasAnswered?: boolean;
  /** Whether the server works although it does not answer. Absent if the pod's record of that stays. */
  isWorking?: boolean;
}

/** Null removes the annotation. */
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
  // `minReadySeconds` counts from this time, so neither a player nor the first query of an older pod may renew it.
  const hasSkippedAnswer = current === 'starting' && state === 'silent' && findings.hasAnswered;
  const isNewPeriod = since === null || isUnanswered(state) !== isUnanswered(current) || hasSkippedAnswer;
  const changes = {
    ...(isNewPeriod && { [PLAYERS_SINCE_ANNOTATION]: since }),
    ...(isChanged && { [UNPLAYED_ANNOTATION]: neverOccupied }),
  };
  const annotations = Object.keys(changes).length > 0 && { annotations: changes };
  return { metadata: { ...preconditions(pod), labels: { [PLAYERS_LABEL]: state ?? null }, ...annotations } };
}
