/**
 * The players of each workload, which no status has, because each change would be a write. Like its doubts, the leader adds
 * them to the renewals of its Lease. See docs/adr/0052-stale-statuses.md.
 */
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { PlayerState } from '../pods/player-state.ts';
import { doubtKeyOf } from './doubts.ts';

export interface PlayerTotal {
  workload: GameWorkload;
  players: number;
  servers: Record<PlayerState, number>;
}

/** By `doubtKeyOf`. */
export type PublishedTotals = ReadonlyMap<string, { count: number; silentServers: number }>;

/** About 15 KB of the Lease. */
export const MAX_TOTALS = 1_000;

/** Returns `<key>:<players>:<silent servers>,… <holder>` for the busiest workloads, or undefined without any. */
export function formatPlayerTotals(totals: readonly PlayerTotal[], holder: string): string | undefined {
  if (totals.length === 0 || holder === '') return undefined;
  const busiest = totals.toSorted((a, b) => b.players - a.players).slice(0, MAX_TOTALS);
  const entries = busiest.map(
    ({ workload, players, servers }) => `${doubtKeyOf(workload)}:${players}:${servers.silent}`,
  );
  return `${entries.join()} ${holder}`;
}

/** A release before 0.6.0 leaves the annotation of its predecessor, so it counts only if it names the holder. */
export function parsePlayerTotals(text: string | undefined, holder: string): PublishedTotals | undefined {
  const [entries, ...author] = text?.split(' ') ?? [];
  if (entries === undefined || author.join(' ') !== holder) return undefined;
  return new Map(
    entries.split(',').flatMap((entry) => {
      const [, key, count, silent] = /^([^:]+):(\d+):(\d+)$/.exec(entry) ?? [];
      return key === undefined ? [] : [[key, { count: Number(count), silentServers: Number(silent) }]];
    }),
  );
}
