/** Reads a workload's revisions with their pod counts and rollout results. Does not need Temporal. */

import { revisionTemplateOf } from '../../../core/config-maps/template.ts';
import { UserFacingError } from '../../../core/errors.ts';
import { findEqualRevision, getReferencedRevisionNames } from '../../../core/revisions/revisions.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { isUnsettled, type LiveContents, readLiveContents, withLiveConfig } from '../config-maps/live.ts';
import { createConfigMapReader } from '../config-maps/read.ts';
import { hasInvalidTemplate } from '../overview/rollout.ts';
import { readWorkload } from '../workload/adapters.ts';
import type { RevisionRole } from '../workload/description-types.ts';
import { formatWorkloadName, type HistoryEntry, type WorkloadKey, type WorkloadView } from '../workload/view.ts';

export interface History {
  workload: WorkloadView;
  /** Sorted by ascending revision number. */
  entries: HistoryEntry[];
  /** The revision that pods run unless a rollout updates them. Undefined if the status names none. */
  stable: HistoryEntry | undefined;
  /** The revision that matches the spec and its ConfigMaps. Undefined if it is not recorded yet. */
  update: HistoryEntry | undefined;
}

/** @throws UserFacingError if the workload does not exist. */
export async function readHistory(client: KubernetesClient, key: WorkloadKey): Promise<History> {
  const { workload, listRevisions } = await readWorkload(client, key);
  return toHistory(workload, await listRevisions());
}

/** Also covers an edit of a ConfigMap that the status does not show yet, if the user may read it. */
export async function readLiveHistory(
  client: KubernetesClient,
  key: WorkloadKey,
): Promise<History & { live: LiveContents }> {
  const { workload, entries } = await readHistory(client, key);
  const live = await readLiveContents(createConfigMapReader(client, key.namespace), workload, entries);
  return { ...toHistory(withLiveConfig(workload, live, entries), entries), live };
}

export function toHistory(workload: WorkloadView, entries: HistoryEntry[]): History {
  const { status = {} } = workload;
  const findByName = (name: string | undefined) => entries.find((entry) => entry.name === name);
  const stable = findByName(status.canary?.revision) ?? findByName(status.currentRevision);
  const { currentRevision, updateRevision, canary } = status;
  const referenced = getReferencedRevisionNames({ currentRevision, updateRevision, canary });
  const update = isUnsettled(workload)
    ? undefined
    : (findEqualRevision(entries, revisionTemplateOf(workload), referenced, status) ?? undefined);
  return { workload, entries, stable, update };
}

/** The one role that the dashboard and `holdfast get` give a revision. `target` is the revision that the rollout leads to. */
export function findRole(
  { workload }: Pick<History, 'workload'>,
  revision: string,
  target = workload.status?.updateRevision,
): RevisionRole {
  const { spec, status = {} } = workload;
  const isCurrent = revision === status.currentRevision;
  const isHeld = [...(status.heldOrdinals ?? []), ...(status.releasedOrdinals ?? [])].some(
    (hold) => hold.revision === revision,
  );
  if (revision !== target) return isCurrent ? 'stable' : isHeld ? 'held' : 'old';
  // The status names a workload's first revision as the current one before any pod has been created from it.
  if (isCurrent && (status.replicas ?? 0) + (status.fleet?.claimed ?? 0) > 0) return 'stable';
  if (hasInvalidTemplate({ workload })) return 'invalid';
  return isCurrent && spec.replicas === 0 ? 'stable' : 'update';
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
