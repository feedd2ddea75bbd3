/** What `holdfast get` says about the players and the servers of a workload. */

import type { PlayerState } from '../../core/pods/player-state.ts';
import { truncateList } from '../../core/util/truncate.ts';
import type { PlayerCount } from '../client/overview/types.ts';
import type { WorkloadDescription } from '../client/workload/description.ts';
import type { PlayerWait } from '../client/workload/description-types.ts';
import type { Server } from '../client/workload/view.ts';
import { formatTable, formatTimeSince } from './table.ts';
import { wrapText } from './terminal.ts';

const MAX_NAMED_PODS = 3;
const MAX_ROWS = 20;
const STATES: readonly PlayerState[] = ['occupied', 'silent', 'starting', 'empty'];

/** A silent server may have more players, so its workload must not look empty. */
export const formatPlayerCount = (players: PlayerCount | undefined): string =>
  players === undefined ? 'unknown' : `${players.count}${players.silentServers > 0 ? ' or more' : ''}`;

/** The lines for the header of a workload's page. */
export function renderPlayers(players: PlayerCount | undefined, servers: readonly Server[] | undefined): string[] {
  if (servers === undefined) return [];
  const groups = Object.entries(groupByState(servers))
    .filter(([, pods]) => pods.length > 0)
    .map(
      ([state, pods]) =>
        `${pods.length} ${state}${state === 'empty' ? '' : ` (${truncateList(pods, MAX_NAMED_PODS)})`}`,
    );
  return [`Players: ${formatPlayerCount(players)}`, ...(groups.length > 0 ? [`Servers: ${groups.join(', ')}`] : [])];
}

/** Says how the longest wait for players ends. Commands are not wrapped, so that they can be copied. */
export function renderPlayerWait(wait: PlayerWait | undefined, nowMs: number, width: number): string {
  const [first] = wait?.servers ?? [];
  if (wait === undefined || first === undefined) return '';
  const waited = `The ${first.cause} of ${first.name} has waited ${formatTimeSince(first.since, nowMs)} for its players.`;
  return [wrapText(`${waited} ${wait.advice}`, width, '', ''), ...wait.commands.map((line) => `  ${line}`)].join('\n');
}

/** The names of the pods in each state. */
const groupByState = (servers: readonly Server[]): Record<string, string[]> =>
  Object.fromEntries(
    STATES.map((state) => [state, servers.filter((each) => each.state === state).map(({ name }) => name)]),
  );

/** Each server's count, for a user to compare with the game's own. Those in a stop come first. Without counts, only they are listed. */
export function renderServers(
  { servers = [], phases }: Pick<WorkloadDescription, 'servers' | 'phases'>,
  nowMs: number,
  width: number,
): string {
  const stopping = new Map([...(phases ?? [])].filter(([, phase]) => phase !== 'Serving'));
  const hasWaits = servers.some(({ wait }) => wait !== undefined);
  // The header already has the states.
  if (!hasWaits && servers.every(({ players }) => players === undefined))
    return stopping.size === 0 ? '' : formatServers(['SERVER', 'PHASE'], [...stopping], width);
  const rank = ({ name, wait }: Server): number => (wait ? 0 : stopping.has(name) ? 1 : 2);
  const rows = servers
    .toSorted((a, b) => rank(a) - rank(b) || STATES.indexOf(a.state) - STATES.indexOf(b.state))
    .map(({ name, state, players, wait }) => [
      ...[name, state, String(players ?? 'unknown')],
      ...(phases ? [phases.get(name) ?? ''] : []),
      ...(wait ? [`${wait.cause}, ${formatTimeSince(wait.since, nowMs)}`] : []),
    ]);
  const headings = ['SERVER', 'STATE', 'PLAYERS', ...(phases ? ['PHASE'] : []), ...(hasWaits ? ['WAITING'] : [])];
  return formatServers(headings, rows, width);
}

function formatServers(headings: string[], rows: string[][], width: number): string {
  const table = formatTable(headings, rows.slice(0, MAX_ROWS), { width, overflow: [] });
  return rows.length > MAX_ROWS ? `${table}\nand ${rows.length - MAX_ROWS} more, which -o json lists` : table;
}

/** For `-o json`, so the names must not change. */
export const toServerData = (
  servers: readonly Server[],
): { servers: object; serverPlayers: object; serverWaits: object } => ({
  servers: groupByState(servers),
  serverPlayers: Object.fromEntries(servers.map(({ name, players }) => [name, players ?? null])),
  serverWaits: Object.fromEntries(servers.flatMap(({ name, wait }) => (wait ? [[name, wait]] : []))),
});
