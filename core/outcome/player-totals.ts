/**
 * The players of each workload and server, which no status has, because each change would be a write. The leader writes them
 * to a Lease in their namespace. See docs/adr/0042-one-verdict.md.
 */
import { PLAYER_TOTALS_ANNOTATION, SERVER_PLAYERS_ANNOTATION } from '../../crds/api.ts';
import type { WorkloadOrGuard } from '../../crds/game-workload.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import type { PlayerState } from '../pods/player-state.ts';
import { shortUidOf } from './stale-statuses.ts';

export interface PlayerTotal {
  workload: WorkloadOrGuard;
  players: number;
  servers: Record<PlayerState, number>;
  /** Those that have answered this leader. An empty server needs no entry, because its label says so. */
  occupied: { pod: Pod; players: number }[];
}

/** What a namespace's Lease says, by `shortUidOf`. */
export interface PublishedPlayers {
  totals: ReadonlyMap<string, { count: number; silentServers: number }>;
  /** Of occupied servers. */
  servers: ReadonlyMap<string, number>;
}

/** The leader also renews counts that have not changed, so that readers can ignore those that it fails to write. */
export const RENEW_PLAYERS_MS = 20_000;
export const PLAYERS_EXPIRE_MS: number = 3 * RENEW_PLAYERS_MS;

/** About 15 KB of the Lease. */
export const MAX_TOTALS = 1_000;

/** Returns `<key>:<players>:<silent servers>,…` for the busiest workloads. */
const formatPlayerTotals = (totals: readonly PlayerTotal[]): string =>
  totals
    .toSorted((a, b) => b.players - a.players)
    .slice(0, MAX_TOTALS)
    .map(({ workload, players, servers }) => `${shortUidOf(workload)}:${players}:${servers.silent}`)
    .join();

/** About 22 KB of the Lease. */
export const MAX_SERVERS = 2_000;

/** Returns `<pod's key>:<players>,…`. Small workloads come first, so that one large fleet does not crowd them out. */
const formatServerPlayers = (totals: readonly PlayerTotal[]): string =>
  totals
    .toSorted((a, b) => a.occupied.length - b.occupied.length)
    .flatMap(({ occupied }) => occupied)
    .slice(0, MAX_SERVERS)
    .map(({ pod, players }) => `${shortUidOf(pod)}:${players}`)
    .join();

export const formatPlayers = (totals: readonly PlayerTotal[]): Record<string, string> => ({
  [PLAYER_TOTALS_ANNOTATION]: formatPlayerTotals(totals),
  [SERVER_PLAYERS_ANNOTATION]: formatServerPlayers(totals),
});

export function parsePlayers(annotations: Readonly<Record<string, string>> = {}): PublishedPlayers {
  const totals = (annotations[PLAYER_TOTALS_ANNOTATION] ?? '').split(',').flatMap((entry) => {
    const [, key, count, silent] = /^([^:]+):(\d+):(\d+)$/.exec(entry) ?? [];
    return key === undefined ? [] : [[key, { count: Number(count), silentServers: Number(silent) }] as const];
  });
  const servers = (annotations[SERVER_PLAYERS_ANNOTATION] ?? '').split(',').flatMap((entry) => {
    const [, key, players] = /^([^:]+):(\d+)$/.exec(entry) ?? [];
    return key === undefined ? [] : [[key, Number(players)] as const];
  });
  return { totals: new Map(totals), servers: new Map(servers) };
}
