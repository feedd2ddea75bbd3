/** Reads what a pod's label says about its players. See docs/adr/0054-player-counts.md. */
import { PLAYERS_LABEL } from '../../crds/api.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Pod } from '../../crds/kubernetes.ts';

/** A `starting` game has not answered since it started. A `silent` one has stopped answering. */
export const PLAYER_STATES = ['starting', 'empty', 'occupied', 'silent'] as const;
export type PlayerState = (typeof PLAYER_STATES)[number];

/** Undefined without `spec.players`, and for a pod that is older than that field and has not been asked yet. */
export function playerStateOf({ metadata }: Pod): PlayerState | undefined {
  const label = metadata.labels?.[PLAYERS_LABEL];
  return label === undefined ? undefined : PLAYER_STATES.find((state) => state === label);
}

export const isUnanswered = (state: PlayerState | undefined): boolean => state === 'starting' || state === 'silent';

/** Silence never means empty. */
export const mayBeOccupied = (state: PlayerState | undefined): boolean => state === 'occupied' || state === 'silent';

/** `body` is a new pod or a patch. */
export function withPlayerLabel<T extends { metadata?: { labels?: object } }>(
  body: T,
  { spec }: GameWorkload,
  state: PlayerState | undefined,
): T {
  if (spec.players === undefined || state === undefined) return body;
  return { ...body, metadata: { ...body.metadata, labels: { ...body.metadata?.labels, [PLAYERS_LABEL]: state } } };
}
