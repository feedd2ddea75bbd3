/** Adds up the players and the servers of each workload and guard. */
import { isPlayerGuard } from '../../core/kinds.ts';
import type { PlayerTotal } from '../../core/outcome/player-totals.ts';
import { playerStateOf } from '../../core/pods/player-state.ts';
import { isTerminating } from '../../core/pods/predicates.ts';
import type { ServerRecords } from './server-records.ts';
import { isPolled, listServers, listWorkloadsAndGuards, type ServerPorts } from './servers.ts';

export const listTotals = (ports: ServerPorts, records: ServerRecords): PlayerTotal[] =>
  listWorkloadsAndGuards(ports).flatMap((workload) => {
    if (workload.spec?.players === undefined) return [];
    const pods = listServers(ports, workload).filter(
      (pod) => isPolled(ports, pod) || (isTerminating(pod) && records.playersOf(pod)),
    );
    if (isPlayerGuard(workload) && pods.length === 0) return [];
    const servers = { starting: 0, empty: 0, occupied: 0, silent: 0 };
    const total: PlayerTotal = { workload, players: 0, servers, occupied: [] };
    for (const pod of pods) {
      // The label of a terminating pod is no longer kept.
      const state = isTerminating(pod) ? 'occupied' : (playerStateOf(pod) ?? 'starting');
      servers[state] += 1;
      if (state !== 'occupied') continue;
      const players = records.playersOf(pod);
      total.players += players ?? 1;
      if (players !== undefined) total.occupied.push({ pod, players });
    }
    return total;
  });
