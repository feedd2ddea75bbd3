/** What `holdfast get` shows of PlayerGuards. */

import { PROTECTED } from '../../core/guards/status.ts';
import { findCondition } from '../../core/util/conditions.ts';
import type { PlayerGuard } from '../../crds/player-guard.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { type ObjectRef, playerGuards } from '../../kubernetes/resource-types.ts';
import { listInstalled } from '../client/objects.ts';
import { type Freshness, findStaleness, readFreshness } from '../client/overview/freshness.ts';
import { countGuardPlayers, describeWayOut, listGuardServers, toGuardRow } from '../client/overview/guard-row.ts';
import { needsAttention } from '../client/overview/verdict.ts';
import type { CliOutput } from './output.ts';
import { formatPlayerCount } from './players.ts';
import { warnIfStale } from './staleness.ts';
import { type Columns, formatTable, formatTimeSince } from './table.ts';
import { terminalWidth, wrapText } from './terminal.ts';

const formatProtected = ({ status }: PlayerGuard): string =>
  findCondition(status?.conditions, PROTECTED)?.status ?? 'Unknown';

const formatPlayers = (guard: PlayerGuard, freshness: Freshness): string =>
  formatPlayerCount(findStaleness(freshness, guard) ? undefined : countGuardPlayers(guard));

export const guardColumns = (freshness: Freshness): Columns<PlayerGuard> => ({
  NAME: ({ metadata }) => metadata.name,
  PROTECTED: formatProtected,
  PODS: ({ status }) => String(status?.pods ?? 0),
  PLAYERS: (guard) => formatPlayers(guard, freshness),
  WAITING: ({ status }) => status?.waiting ?? '',
  AGE: ({ metadata }, nowMs) => formatTimeSince(metadata.creationTimestamp, nowMs),
});

export async function readGuardPage(client: KubernetesClient, key: ObjectRef): Promise<CliOutput> {
  const [guards, freshness] = await Promise.all([listInstalled(client, playerGuards, key), readFreshness(client)]);
  const guard = guards[0]!;
  const { kind, metadata, status } = guard;
  return {
    text: warnIfStale(renderGuard(guard, freshness, Date.now(), terminalWidth()), guard, freshness),
    data: { kind, ...key, generation: metadata.generation, status, stale: findStaleness(freshness, guard) },
  };
}

/** Commands are not wrapped, so that they can be copied. A verdict can contain one. */
export function renderGuard(guard: PlayerGuard, freshness: Freshness, nowMs: number, width: number): string {
  const { namespace, name, status, detail } = toGuardRow(guard);
  const header = [
    `PlayerGuard ${namespace}/${name}: ${status.label}`,
    `Selector: ${detail}`,
    `Protected: ${formatProtected(guard)}`,
    `Players: ${formatPlayers(guard, freshness)}`,
    ...(needsAttention(status) ? [`Needs attention (${status.reason}): ${status.message}`] : []),
  ];
  const servers = listGuardServers(guard, findStaleness(freshness, guard));
  const rows = servers.map(({ pod, state, players, phase, wait }) => [
    ...[pod, state, players, phase],
    ...(wait ? [wait.text, formatTimeSince(wait.since, nowMs), wait.hookRun] : ['', '', '']),
  ]);
  const headings = ['SERVER', 'STATE', 'PLAYERS', 'PHASE', 'WAITING', 'SINCE', 'HOOKRUN'];
  const unlisted = (guard.status?.pods ?? 0) - rows.length;
  const table = formatTable(headings, rows, { width, overflow: ['HOOKRUN', 'WAITING'] });
  const wayOut = describeWayOut(guard);
  return [
    header.join('\n'),
    rows.length > 0 && (unlisted > 0 ? `${table}\nand ${unlisted} more` : table),
    wayOut && `${wrapText(wayOut.advice, width, '', '')}\n  ${wayOut.command}`,
  ]
    .filter(Boolean)
    .join('\n\n');
}
