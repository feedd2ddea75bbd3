/** Reads what a pod's label says about its players. See docs/adr/0054-player-counts.md. */
import { PLAYERS_LABEL, UNPLAYED_ANNOTATION } from '../../crds/api.ts';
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

/** No player has been counted since the update, and the server has yet to outlast its rollout. */
export const isNeverOccupied = ({ metadata }: Pod): boolean => metadata.annotations?.[UNPLAYED_ANNOTATION] === 'true';

/** The pod's new version is the likely cause of this silence, and nobody is known to have played on it. */
export const isMuteSinceUpdate = (pod: Pod): boolean => isUnanswered(playerStateOf(pod)) && isNeverOccupied(pod);

/** Judges by the label alone, for budgets, the order of moves and messages. Only `decideStop` lets a server go. */
export const mayHavePlayers = (pod: Pod): boolean => isOccupiedOrSilent(playerStateOf(pod)) && !isMuteSinceUpdate(pod);

type Body = { metadata?: { labels?: object; annotations?: object } };

/** Records on a new pod, or in a patch, that its rollout has yet to prove the server. Only the leader's label removes that. */
export function withNeverOccupied<T extends Body>(body: T, isNeverOccupied: boolean): T {
  if (!isNeverOccupied) return body;
  const annotations = { ...body.metadata?.annotations, [UNPLAYED_ANNOTATION]: 'true' };
  return { ...body, metadata: { ...body.metadata, annotations } };
}

/** `body` is a new pod or a patch. */
export function withPlayerLabel<T extends Body>(body: T, { spec }: WorkloadOrGuard, state: PlayerState | undefined): T {
  if (spec.players === undefined || state === undefined) return body;
  return { ...body, metadata: { ...body.metadata, labels: { ...body.metadata?.labels, [PLAYERS_LABEL]: state } } };
}
