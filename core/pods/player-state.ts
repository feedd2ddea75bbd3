/** Reads what a pod's label says about its players. See docs/adr/0054-player-counts.md. */
import { PLAYERS_LABEL, WAS_EMPTY_ANNOTATION } from '../../crds/api.ts';
import type { WorkloadOrGuard } from '../../crds/game-workload.ts';
import type { Pod } from '../../crds/kubernetes.ts';

/** A `starting` game has not answered since it started. A `silent` one has stopped answering. */
export const PLAYER_STATES = ['starting', 'empty', 'occupied', 'silent'] as const;
export type PlayerState = (typeof PLAYER_STATES)[number];

/** Undefined without `spec.players`, and for a pod that is older than that field and has not been asked yet. */
export function playerStateOf({ metadata }: Pod): PlayerState | undefined {
  const label = metadata.labels?.[PLAYERS_LABEL];
  return label === undefined ? undefined : PLAYER_STATES.find((state) => state === label);
}

export const isUnanswered = (state: PlayerState | undefined): state is 'starting' | 'silent' =>
  state === 'starting' || state === 'silent';

/** Silence never means empty. */
export const isOccupiedOrSilent = (state: PlayerState | undefined): boolean =>
  state === 'occupied' || state === 'silent';

/** The server is silent, and its last answer, if any, had no player. */
export const wasEmpty = (pod: Pod): boolean =>
  playerStateOf(pod) === 'silent' && pod.metadata.annotations?.[WAS_EMPTY_ANNOTATION] === 'true';

/** Judges by the label alone, for budgets, offers, the order of moves and messages. Only `decideStop` lets a server go. */
export const mayHavePlayers = (pod: Pod): boolean => isOccupiedOrSilent(playerStateOf(pod));

type Body = { metadata?: { labels?: object } };

/** `body` is a new pod or a patch. */
export function withPlayerLabel<T extends Body>(body: T, { spec }: WorkloadOrGuard, state: PlayerState | undefined): T {
  if (spec.players === undefined || state === undefined) return body;
  return { ...body, metadata: { ...body.metadata, labels: { ...body.metadata?.labels, [PLAYERS_LABEL]: state } } };
}
