/** The claims and matches on a workload's page, and the columns that count them by revision. */

import type { Tally } from '../../core/claims/tally.ts';
import { formatAge } from '../../core/util/age.ts';
import { printable } from '../../core/util/printable.ts';
import { PLAYERS_CLAIM } from '../../crds/api.ts';
import { type Claim, formatHolders, listAddress } from '../client/claims/describe.ts';
import type { RevisionCount } from '../client/workload/view.ts';
import { formatTable, formatTimeSince } from './table.ts';
import { wrapText } from './terminal.ts';

const MAX_SHOWN = 10;

/** Holdfast's own claim is no match that someone could look up or release. */
const describeId = ({ id = '', heldBy = [id] }: Claim): string =>
  id === PLAYERS_CLAIM ? '(until empty)' : formatHolders(heldBy);

export function renderClaims(claims: readonly Claim[], nowMs: number, width: number): string {
  if (claims.length === 0) return '';
  const rows = claims
    .slice(0, MAX_SHOWN)
    .map((claim) => [
      ...[describeId(claim), claim.pod, claim.revision, formatTimeSince(claim.claimedAt, nowMs)],
      listAddress(claim).join(', '),
    ]);
  const headings = ['CLAIM', 'POD', 'REVISION', 'AGE', 'ADDRESS'];
  const table = formatTable(headings, rows, { width, overflow: ['ADDRESS', 'REVISION'] });
  return claims.length > MAX_SHOWN ? `${table}\nand ${claims.length - MAX_SHOWN} newer, which -o json lists` : table;
}

export function renderMatches(tally: Tally | undefined, nowMs: number, width: number): string {
  const revisions = Object.entries(tally?.revisions ?? {});
  const total = revisions.reduce((sum, [, { started }]) => sum + started, 0);
  if (tally === undefined || total === 0) return '';
  const rows = revisions.map(([name, { started, ended, seconds }]) => [
    ...[printable(name), `${started}`, `${Math.round((100 * started) / total)}%`, `${ended}`],
    ended === 0 ? '' : formatAge(0, (1000 * seconds) / ended),
  ]);
  const overflows = `The canary got ${tally.overflows} beyond its share, because no stable server was free.`;
  return [
    `Matches that started in the last ${formatTimeSince(tally.since, nowMs)}:`,
    formatTable(['REVISION', 'MATCHES', 'SHARE', 'ENDED', 'MEAN LENGTH'], rows, { width, overflow: ['REVISION'] }),
    ...(tally.overflows === 0 ? [] : [wrapText(overflows, width, '', '  ')]),
  ].join('\n');
}

/** The pod counts of a table that has one row per revision. */
export function getCountColumns(all: readonly RevisionCount[]): {
  headings: string[];
  cellsOf(count: RevisionCount): string[];
} {
  if (!all.some(({ free, claimed }) => free || claimed))
    return { headings: ['PODS', 'READY'], cellsOf: ({ pods, ready }) => [pods, ready].map(String) };
  return {
    headings: ['UNCLAIMED', 'FREE', 'CLAIMED'],
    cellsOf: ({ pods, free = 0, claimed = 0 }) => [pods, free, claimed].map(String),
  };
}
