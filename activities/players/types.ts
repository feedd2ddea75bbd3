import type { Pod } from '../../crds/kubernetes.ts';
import type { PlayersSpec } from '../../crds/players.ts';
import type { TlsTrust } from '../hooks/http/agents.ts';

export interface GameAddress {
  /** An IP address. */
  host: string;
  port: number;
  /** For a game on its node's network: the other addresses from which a UDP reply may come. */
  aliases?: readonly string[];
  /** Of the container that declares the port. */
  containerID?: string;
}

export interface PlayerQuery extends Omit<PlayersSpec, 'port' | 'containers'>, GameAddress {
  /** Needed for a query that reads Secrets. */
  pod?: Pick<Pod['metadata'], 'namespace' | 'name' | 'uid'>;
}

/** A query whose Secrets have been read. */
export interface ResolvedQuery extends PlayerQuery {
  /** The password, or the values of the headers that have `valueFrom`, in their order. */
  secretValues?: readonly string[];
  trust?: TlsTrust;
  /** Called once the connection is open, before anything is sent. @throws ExchangeError */
  confirm?(): Promise<void>;
}

/**
 * `problem` completes "the server does not answer: ", and never repeats text of a reply.
 * `isTimeout` is what a game that hangs causes. Any other query was refused, reset or not sent, or its reply was no count.
 * `mayBlock` means that an RCON port took the connection. Some games block an address that makes many.
 */
export type PlayerAnswer = { players: number } | { problem: string; isTimeout?: true; mayBlock?: true };

/** Counts the people on a server. Each connection ends within 2 s, and so does the read of its Secrets. Never rejects. */
export type QueryPlayers = (query: PlayerQuery) => Promise<PlayerAnswer>;
