/** Renders a workload's revision history as text and as structured data. */

import type { ConfigChange } from '../../core/config-maps/changes.ts';
import { revisionTemplateOf, toWrittenTemplate } from '../../core/config-maps/template.ts';
import { findFleetChange } from '../../core/pods/declared-values.ts';
import { describeRollbackRequest, ROLLBACK_ENTRY } from '../../core/rollout/rollback-request.ts';
import type { RolloutResult } from '../../core/rollout/types.ts';
import type { AppliedCommand } from '../client/commands/applied.ts';
import { findRole, formatHistoryEntry, getRevisionRoles, type History } from '../client/revisions/history.ts';
import { describeFleet, listContents, summarizeRevision } from '../client/revisions/summary.ts';
import { type Comparison, formatTemplateDiff } from '../client/revisions/template-diff.ts';
import { formatWorkloadName, type HistoryEntry } from '../client/workload/view.ts';
import { toYaml } from '../client/yaml.ts';
import { renderAppliedCommands } from './applied-commands.ts';
import { getCountColumns } from './claims-table.ts';
import { formatRolloutColumn } from './lists.ts';
import type { CliOutput } from './output.ts';
import { getSummaryColumns, SUMMARY_OVERFLOW } from './revision-columns.ts';
import { formatTable, formatTimeSince } from './table.ts';

/** Renders one row per revision, newest last, like `kubectl rollout history`. */
export function renderHistory(
  history: History,
  nowMs: number,
  commands: readonly AppliedCommand[] = [],
  width = Number.POSITIVE_INFINITY,
): CliOutput {
  const { workload, entries } = history;
  // A ReplicaSet does not store who sent commands.
  const outcomeHeadings = workload.kind === 'Deployment' ? ['OUTCOME'] : ['OUTCOME', 'BY'];
  const summaries = entries.map((entry) => summarizeRevision(entries, entry));
  const versions = getSummaryColumns(summaries);
  const counts = getCountColumns(entries);
  const rows = entries.map((entry, index) => [
    ...[String(entry.number), entry.name, formatTimeSince(entry.createdAt, nowMs)],
    ...counts.cellsOf(entry),
    formatRoles(history, entry),
    ...getOutcomeCells(history, entry).slice(0, outcomeHeadings.length),
    ...versions.cellsOf(summaries[index] ?? {}),
  ]);
  const head = ['REVISION', 'NAME', 'AGE', ...counts.headings, 'ROLE', ...outcomeHeadings, ...versions.headings];
  const table = formatTable(head, rows, { width, overflow: SUMMARY_OVERFLOW });
  const text = rows.length === 0 ? `${formatWorkloadName(workload)} has no revision yet.` : table;
  const data = entries.map((entry) => ({
    ...toOutputData(history, entry),
    commands: commands.filter(({ revision }) => revision === entry.name),
  }));
  const verified = renderAppliedCommands(commands, nowMs, Number.POSITIVE_INFINITY);
  const requests = entries.flatMap(({ number, rollbackRequest }) =>
    rollbackRequest ? `Revision ${number}: ${describeRollbackRequest(rollbackRequest)}` : [],
  );
  return { text: [text, requests.join('\n'), verified].filter(Boolean).join('\n\n'), data };
}

function formatRoles(history: History, entry: HistoryEntry): string {
  const isInvalid = entry.pods === 0 && findRole(history, entry.name) === 'invalid';
  return isInvalid ? 'invalid' : getRevisionRoles(history, entry).join(', ');
}

/** Renders the template of one revision, or its diff to `spec.template`. */
export function renderRevision(
  history: History,
  entry: HistoryEntry,
  isDiff: boolean,
  changes?: ConfigChange[],
): CliOutput {
  const template = toWrittenTemplate(entry.template);
  const data = { ...toOutputData(history, entry), template };
  const head = `# revision ${formatHistoryEntry(history, entry)}`;
  const contents = listContents(entry.template).map((content) => `# ConfigMap ${content}`);
  const fleet = findFleetChange(template, entry.template) ? [`# spec.fleet: ${describeFleet(entry.template)}`] : [];
  if (!isDiff) return { text: [head, ...contents, ...fleet, toYaml(template).trimEnd()].join('\n'), data };
  const difference = formatTemplateDiff(compareWithSpec(entry, history), changes);
  const lines = difference === '' ? 'The spec has the same template.' : difference;
  return {
    text: `${head}: -, spec.template: +\n${lines}`,
    data: { ...data, diff: difference, configChanges: changes?.length ? changes : undefined },
  };
}

export const compareWithSpec = ({ template }: HistoryEntry, { workload }: History): Comparison => ({
  workload,
  from: template,
  to: revisionTemplateOf(workload),
});

function toOutputData(history: History, entry: HistoryEntry): object {
  const {
    name,
    number,
    createdAt,
    pods,
    ready,
    free,
    claimed,
    outcome = null,
    result = null,
    changeCause = null,
  } = entry;
  const { images, config } = summarizeRevision(history.entries, entry);
  const roles = getRevisionRoles(history, entry);
  const counts = { pods, ready, free, claimed };
  const rollbackRequest = entry.rollbackRequest && {
    by: entry.rollbackRequest.by,
    reason: entry.rollbackRequest.reason,
  };
  return {
    revision: number,
    name,
    createdAt,
    ...counts,
    roles,
    outcome,
    rollout: result,
    images,
    config,
    changeCause,
    rollbackRequest,
  };
}

/**
 * Returns the OUTCOME and BY cells. A rollout in progress is described from the workload status, because the result
 * stored on the revision belongs to an earlier rollout.
 */
function getOutcomeCells(
  { workload, stable, update }: History,
  { name, outcome, result }: HistoryEntry,
): [string, string] {
  const isOpen = (stable !== undefined && name !== stable.name) || workload.status?.traffic?.isHandingOver === true;
  const isInProgress = name === update?.name && isOpen;
  return isInProgress ? [formatRolloutColumn(workload), ''] : [outcome ?? '', getCommandSenders(result).join(', ')];
}

/** Returns the users who sent commands, in the order of their first command. A rollback's user is listed apart. */
const getCommandSenders = (result: RolloutResult | undefined): string[] => [
  ...new Set((result?.steps ?? []).flatMap(({ what, by }) => (what === ROLLBACK_ENTRY ? [] : (by ?? [])))),
];
