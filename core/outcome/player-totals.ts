/**
 * The players of each workload and server, which no status has, because each change would be a write. As with stale statuses, the leader adds
 * them to the renewals of its Lease. See docs/adr/0052-stale-statuses.md.
 */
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

/** By `shortUidOf`. */
export type PublishedTotals = ReadonlyMap<string, { count: number; silentServers: number }>;

/** About 15 KB of the Lease. */
export const MAX_TOTALS = 1_000;

/** Returns `<key>:<players>:<silent servers>,… <holder>` for the busiest workloads, or undefined without any. */
export function formatPlayerTotals(totals: readonly PlayerTotal[], holder: string): string | undefined {
  if (totals.length === 0 || holder === '') return undefined;
  const busiest = totals.toSorted((a, b) => b.players - a.players).slice(0, MAX_TOTALS);
  const entries = busiest.map(
    ({ workload, players, servers }) => `${shortUidOf(workload)}:${players}:${servers.silent}`,
  );
  return `${entries.join()} ${holder}`;
}

/** About 22 KB of the Lease. */
export const MAX_SERVERS = 2_000;

/** Returns `<pod's key>:<players>,… <holder>`. Small workloads come first, so that one large fleet does not crowd them out. */
export function formatServerPlayers(totals: readonly PlayerTotal[], holder: string): string | undefined {
  const entries = totals
    .toSorted((a, b) => a.occupied.length - b.occupied.length)
    .flatMap(({ occupied }) => occupied)
    .slice(0, MAX_SERVERS)
    .map(({ pod, players }) => `${shortUidOf(pod)}:${players}`);
  return entries.length === 0 || holder === '' ? undefined : `${entries.join()} ${holder}`;
}

export function parsePlayerTotals(text: string | undefined): PublishedTotals | undefined {
  const entries = listEntries(text)?.flatMap((entry) => {
    const [, key, count, silent] = /^([^:]+):(\d+):(\d+)$/.exec(entry) ?? [];
    return key === undefined ? [] : [[key, { count: Number(count), silentServers: Number(silent) }] as const];
  });
  return entries && new Map(entries);
}

/** By `shortUidOf`. */
export function parseServerPlayers(text: string | undefined): ReadonlyMap<string, number> | undefined {
  const entries = listEntries(text)?.flatMap((entry) => {
    const [, key, players] = /^([^:]+):(\d+)$/.exec(entry) ?? [];
    return key === undefined ? [] : [[key, Number(players)] as const];
  });
  return entries && new Map(entries);
}

const listEntries = (text: string | undefined): string[] | undefined => text?.split(' ')[0]?.split(',');
