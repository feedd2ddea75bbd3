/** Reads a workload's revisions with their pod counts and rollout results. Does not need Temporal. */
import { UserFacingError } from '../../core/errors.ts';
import { findEqualRevision, getReferencedRevisionNames } from '../../core/revisions/revisions.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { readWorkload } from '../workload/adapters.ts';
import { formatWorkloadName, type HistoryEntry, type WorkloadKey, type WorkloadView } from '../workload/view.ts';

export interface History {
  workload: WorkloadView;
  /** Sorted by ascending revision number. */
  entries: HistoryEntry[];
  /** The revision that pods run unless a rollout updates them. Undefined if the status names none. */
  stable: HistoryEntry | undefined;
  /** The revision that matches `spec.template`. Undefined if it is not recorded yet. */
  update: HistoryEntry | undefined;
}

/** @throws UserFacingError if the workload does not exist. */
export async function readHistory(client: KubernetesClient, key: WorkloadKey): Promise<History> {
  const { workload, listRevisions } = await readWorkload(client, key);
  return toHistory(workload, await listRevisions());
}

export function toHistory(workload: WorkloadView, entries: HistoryEntry[]): History {
  const { status = {}, spec } = workload;
  const findByName = (name: string | undefined) => entries.find((entry) => entry.name === name);
  const stable = findByName(status.canary?.revision) ?? findByName(status.currentRevision);
  const { currentRevision, updateRevision, canary } = status;
  const referenced = getReferencedRevisionNames({ currentRevision, updateRevision, canary });
  const update = findEqualRevision(entries, spec.template, referenced) ?? undefined;
  return { workload, entries, stable, update };
}

/** The roles appear in JSON output, so their names must not change. Empty for an old revision. */
export function getRevisionRoles({ stable, update }: History, { name, terminating }: HistoryEntry): string[] {
  return [
    ...(name === stable?.name ? ['stable'] : []),
    ...(name === update?.name ? ['update'] : []),
    ...(terminating === undefined ? [] : ['being deleted']),
  ];
}

/** Example: `2 (lobby-6f7b, stable)`. */
export function formatHistoryEntry(history: History, entry: HistoryEntry): string {
  return `${entry.number} (${[entry.name, ...getRevisionRoles(history, entry)].join(', ')})`;
}

/** Finds a revision by number or name. @throws UserFacingError that lists the available revisions. */
export function findEntry(history: History, wanted: string): HistoryEntry {
  const found = history.entries.find(({ name, number }) => name === wanted || String(number) === wanted);
  if (found !== undefined) return found;
  const all = history.entries.map((entry) => formatHistoryEntry(history, entry)).join(', ');
  const hint = all === '' ? 'none is recorded' : `available revisions are ${all}`;
  throw new UserFacingError(`${formatWorkloadName(history.workload)} has no revision ${wanted}: ${hint}`);
}
