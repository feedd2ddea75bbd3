/** What `holdfast get` says about the players of a workload. */
import type { PlayerCount } from '../client/overview/types.ts';
import type { RolloutOverview } from '../client/rollout/overview.ts';
import { truncateList } from '../core/util/truncate.ts';

const MAX_NAMED_PODS = 3;

/** A silent server may have more players, so its workload must not look empty. */
export const formatPlayerCount = (players: PlayerCount | undefined): string =>
  players === undefined ? 'unknown' : `${players.count}${players.silentServers > 0 ? ' or more' : ''}`;

/** The lines for the header of a workload's page. */
export function renderPlayers({ players, servers }: Pick<RolloutOverview, 'players' | 'servers'>): string[] {
  if (servers === undefined) return [];
  const groups = Object.entries(servers)
    .filter(([, pods]) => pods.length > 0)
    .map(
      ([state, pods]) =>
        `${pods.length} ${state}${state === 'empty' ? '' : ` (${truncateList(pods, MAX_NAMED_PODS)})`}`,
    );
  return [`Players: ${formatPlayerCount(players)}`, ...(groups.length > 0 ? [`Servers: ${groups.join(', ')}`] : [])];
}
