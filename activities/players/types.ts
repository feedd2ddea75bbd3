import type { PlayersSpec } from '../../crds/players.ts';

export interface PlayerQuery extends Omit<PlayersSpec, 'port' | 'containers'> {
  /** An IP address. */
  host: string;
  port: number;
}

/** `problem` completes "the server does not answer: ", and never repeats text of a reply. */
export type PlayerAnswer = { players: number } | { problem: string };

/** Counts the people on a server. Ends within 2 s, and never rejects. */
export type QueryPlayers = (query: PlayerQuery) => Promise<PlayerAnswer>;
