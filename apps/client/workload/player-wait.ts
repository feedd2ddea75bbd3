/** Says which servers a stop waits for, and how that ends. */

import { describeWaysOut, listWaysOut } from '../../../core/workload/ways-out.ts';
import { describePlayers } from '../overview/types.ts';
import type { PlayerWait } from './description-types.ts';
import type { Server, WorkloadView } from './view.ts';

export function describePlayerWait(workload: WorkloadView, all: readonly Server[]): PlayerWait | undefined {
  const servers = all
    .flatMap(({ name, players, wait }) => (wait ? { name, players, ...wait } : []))
    .sort((a, b) => Date.parse(a.since) - Date.parse(b.since) || (a.name < b.name ? -1 : 1));
  const [first, ...others] = servers;
  if (first === undefined) return undefined;
  const { name, players: count } = first;
  const whom = count === undefined ? 'an unknown number of players' : describePlayers({ count, silentServers: 0 });
  const more = others.length === 0 ? '' : `, and for ${others.length} more ${others.length > 1 ? 'servers' : 'server'}`;
  const limit = workload.spec.players?.maxWaitSeconds;
  const bound =
    limit === undefined
      ? 'Nothing limits the wait, because spec.players.maxWaitSeconds is not set.'
      : `spec.players.maxWaitSeconds ends each wait after ${limit} s.`;
  return {
    summary: `Waiting for ${whom} on ${name}${more}`,
    servers,
    advice: `${bound} ${describeWaysOut(workload, name, first.cause)}`,
    commands: listWaysOut(workload, name, first.cause),
  };
}
