/** Renders a workload's revision history as text and as structured data. */
import type { RolloutResult } from '../core/rollout/types.ts';
import { diffLines } from './diff.ts';
import { type History, type HistoryEntry, nameOf, rolesOf, sayEntry } from './history-data.ts';
import { rolloutWords } from './lists.ts';
import { type Shown, yamlOf } from './output.ts';
import { ageOf, table } from './table.ts';

/** Renders one row per revision, newest last, like `kubectl rollout history`. */
export function historyPage(history: History, nowMs: number): Shown {
  const { workload, entries } = history;
  const rows = entries.map((entry) => [
    ...[String(entry.number), entry.name, ageOf(entry.createdAt, nowMs), String(entry.pods), String(entry.ready)],
    ...[rolesOf(history, entry).join(', '), ...getOutcomeCells(history, entry)],
  ]);
  const head = ['REVISION', 'NAME', 'AGE', 'PODS', 'READY', 'ROLE', 'OUTCOME', 'BY'];
  const text = rows.length === 0 ? `${nameOf(workload)} has no revision yet.` : table(head, rows);
  return { text, data: entries.map((entry) => toOutputData(history, entry)) };
}

/** Renders the template of one revision, or its diff to `spec.template`. */
export function revisionPage(history: History, entry: HistoryEntry, isDiff: boolean): Shown {
  const { template } = entry;
  const data = { ...toOutputData(history, entry), template };
  const head = `# revision ${sayEntry(history, entry)}`;
  if (!isDiff) return { text: `${head}\n${yamlOf(template).trimEnd()}`, data };
  const difference = diffToSpec(entry, history);
  const lines = difference === '' ? 'The spec has the same template.' : difference;
  return { text: `${head}: -, spec.template: +\n${lines}`, data: { ...data, diff: difference } };
}

const diffToSpec = ({ template }: HistoryEntry, { workload }: History): string =>
  diffLines(yamlOf(template), yamlOf(workload.spec.template));

function toOutputData(history: History, { name, number, createdAt, pods, ready, result, ...rest }: HistoryEntry) {
  const roles = rolesOf(history, { name, number, createdAt, pods, ready, ...rest });
  return { revision: number, name, createdAt, pods, ready, roles, rollout: result ?? null };
}

/**
 * Returns the OUTCOME and BY cells. A rollout in progress is described from the workload status, because the result
 * stored on the revision belongs to an earlier rollout.
 */
function getOutcomeCells(
  { workload, stable, asked: update }: History,
  { name, result }: HistoryEntry,
): [string, string] {
  const isInProgress = name === update?.name && stable !== undefined && name !== stable.name;
  return isInProgress ? [rolloutWords(workload), ''] : [result?.outcome ?? '', getCommandSenders(result).join(', ')];
}

/** Returns the users who sent commands, in the order of their first command. */
const getCommandSenders = (result: RolloutResult | undefined): string[] => [
  ...new Set((result?.steps ?? []).flatMap(({ by }) => by ?? [])),
];
