/** Renders ComputeNodes for `holdfast get`. */

import { hasEnded } from '../../../core/compute-node/migration/record.ts';
import { printable } from '../../../core/util/printable.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { Migration } from '../../../crds/compute/migration.ts';
import { describeStepError, describeVm, joinParts } from '../../client/compute-node/fields.ts';
import {
  describeCompletedMigration,
  describeMigrationPhase,
  describeRoute,
} from '../../client/compute-node/migration-text.ts';
import { describeCause, describePhase } from '../../client/compute-node/status-text.ts';
import { type Columns, formatTable, formatTimeSince } from '../table.ts';
import { wrapText } from '../terminal.ts';

export const computeNodeColumns: Columns<ComputeNode> = {
  NAME: ({ metadata }) => metadata.name,
  PHASE: ({ status }) => status?.phase ?? 'Pending',
  REASON: ({ status }) => printable(status?.reason),
  VCPUS: ({ spec, status }) => String((status?.placement?.machine ?? spec.resources).vcpus),
  MEMORY: ({ spec, status }) => `${(status?.placement?.machine ?? spec.resources).memoryMiB}Mi`,
  ADDRESS: ({ status }) => status?.address ?? printable(status?.guestAddresses?.[0]),
  CLUSTER: ({ status }) => status?.placement?.cluster ?? '',
  NODE: ({ status }) => status?.placement?.node ?? '',
  AGE: ({ metadata }, nowMs) => formatTimeSince(metadata.creationTimestamp, nowMs),
};

/** The result has no trailing newline. */
export function renderComputeNode(vm: ComputeNode, nowMs: number, width = Number.POSITIVE_INFINITY): string {
  const { candidates = [], conditions = [] } = vm.status ?? {};
  return [
    wrapText(`ComputeNode ${vm.metadata.namespace}/${vm.metadata.name} is ${describePhase(vm.status)}`, width),
    renderFields(vm, nowMs),
    renderTable(
      ['CLUSTER', 'SCORE', 'REASON', 'MESSAGE'],
      candidates.map(({ cluster, score, reason, message }) => [cluster, score?.toString(), reason, message]),
      width,
    ),
    renderTable(
      ['CONDITION', 'STATUS', 'SINCE', 'REASON', 'MESSAGE'],
      conditions.map(({ type, status, lastTransitionTime, reason, message }) => {
        return [type, status, formatTimeSince(lastTransitionTime ?? undefined, nowMs), reason, message];
      }),
      width,
    ),
  ]
    .filter((part) => part !== '')
    .join('\n\n');
}

function renderTable(headings: string[], rows: (string | undefined)[][], width: number): string {
  const cells = rows.map((row) => row.map(printable));
  return rows.length === 0 ? '' : formatTable(headings, cells, { width, overflow: ['MESSAGE'] });
}

function renderFields(vm: ComputeNode, nowMs: number): string {
  const { migration, stepError } = vm.status ?? {};
  const fields = {
    ...describeVm(vm),
    ...(migration && describeMigration(migration, nowMs)),
    Retrying: stepError && describeStepError(stepError),
  };
  return Object.entries(fields)
    .filter(([, value]) => value !== undefined)
    .map(([label, value]) => `${`${label}: `.padEnd(12)}${printable(value)}`)
    .join('\n');
}

function describeMigration(migration: Migration, nowMs: number): Record<string, string> {
  const summary = migration.phase === 'Completed' ? describeCompletedMigration(migration) : describeRoute(migration);
  const route = joinParts(summary, migration.cause === 'Cordon' && 'for a cordon');
  if (!hasEnded(migration)) return { Moving: `${route}; ${describeMigrationPhase(migration)}` };
  const cause = describeCause(migration);
  const age = formatTimeSince(migration.transitions.at(-1)?.at, nowMs);
  return { Migration: `${route}; ${migration.phase} ${age} ago${cause && `: ${cause}`}` };
}
