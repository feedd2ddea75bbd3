/** Decides what the leader writes on a pod after it has queried the game. See docs/adr/0054-player-counts.md. */
import { PLAYERS_LABEL, PLAYERS_SINCE_ANNOTATION } from '../../crds/api.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { preconditions } from '../pods/in-place/patches.ts';
import { isUnanswered, mayBeOccupied, type PlayerState, playerStateOf } from '../pods/player-state.ts';
import { formatRfc3339 } from '../util/timestamps.ts';

/** A game does not answer while it loads a map or saves. */
const SILENT_AFTER_MS = 30_000;

export interface QueryOutcome {
  /** Absent if there was no answer. */
  players?: number;
  /** The game that last answered no longer runs. */
  hasStopped: boolean;
  /** The same by a guess at the game's container, which must not erase a player. */
  seemsStopped: boolean;
  /** The last answer was 0, which the label `silent` does not show. */
  wasEmpty: boolean;
  /** Since the first of the queries that have failed in a row. */
  unansweredMs: number;
}

export function nextPlayerState(
  current: PlayerState | undefined,
  { players, hasStopped, seemsStopped, wasEmpty, unansweredMs }: QueryOutcome,
): PlayerState | undefined {
  if (players !== undefined) return players === 0 ? 'empty' : 'occupied';
  if (hasStopped || current === 'starting' || (seemsStopped && (wasEmpty || !mayBeOccupied(current))))
    return 'starting';
  return unansweredMs >= SILENT_AFTER_MS ? 'silent' : current;
}

/** Returns the merge patch, or undefined if the pod has that state. */
export function buildPlayerStatePatch(pod: Pod, state: PlayerState | undefined, nowMs: number): object | undefined {
  const current = playerStateOf(pod);
  if (state === current) return undefined;
  const since = state === undefined ? null : formatRfc3339(nowMs);
  // `minReadySeconds` counts from this time, so neither a player nor the first query of an older pod may renew it.
  const isNewPeriod = since === null || isUnanswered(state) !== isUnanswered(current);
  const annotations = isNewPeriod && { annotations: { [PLAYERS_SINCE_ANNOTATION]: since } };
  return { metadata: { ...preconditions(pod), labels: { [PLAYERS_LABEL]: state ?? null }, ...annotations } };
}
