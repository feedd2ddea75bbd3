/** Reads a workload's revisions with their pod counts and rollout results. Does not need Temporal. */
import type { RolloutKey } from '../activities/rollout/types.ts';
import { UserFacingError } from '../core/errors.ts';
import {
  findEqualRevision,
  getReferencedRevisionNames,
  type RecordedRevision,
  toRevisions,
} from '../core/revisions/revisions.ts';
import type { RolloutResult } from '../core/rollout/types.ts';
import { isControlledBy } from '../core/util/ownership.ts';
import { ROLLOUT_SUMMARY_ANNOTATION } from '../core/well-known-keys.ts';
import type { GameWorkload } from '../crds/game-workload.ts';
import type { ControllerRevision } from '../crds/kubernetes.ts';
import type { KubernetesClient } from '../kubernetes/client.ts';
import { controllerRevisions } from '../kubernetes/resource-types.ts';
import { isDeployment, readDeployment } from './deployment-data.ts';
import { countRevisions, readWorkload } from './rollout-data.ts';

export interface HistoryEntry extends RecordedRevision {
  pods: number;
  ready: number;
  /** Result of the last rollout to this revision. Absent if none has finished. */
  result?: RolloutResult;
}

export interface History {
  workload: GameWorkload;
  /** Sorted by ascending revision number. */
  entries: HistoryEntry[];
  /** The revision that pods run unless a rollout updates them. Undefined if the status names none. */
  stable: HistoryEntry | undefined;
  /** The revision that matches `spec.template`. Undefined if it is not recorded yet. */
  update: HistoryEntry | undefined;
}

/** @throws UserFacingError if the workload does not exist. */
export async function readHistory(client: KubernetesClient, key: RolloutKey): Promise<History> {
  const workload = await readWorkload(client, key);
  if (isDeployment(workload)) return toHistory(workload, (await readDeployment(client, key)).revisions);
  const { namespace, uid } = workload.metadata;
  // Filter by owner, because the labels of older revisions may not match the current selector.
  const { items } = await client.list(controllerRevisions, { namespace });
  const owned = items.filter((revision) => isControlledBy(revision, uid));
  return buildRevisionHistory(workload, owned, await countRevisions(client, workload));
}

export function buildRevisionHistory(
  workload: GameWorkload,
  revisions: ControllerRevision[],
  counts: { name: string; pods: number; ready: number }[],
): History {
  const summaries = new Map(revisions.map((revision) => [revision.metadata.name, parseRolloutResult(revision)]));
  const entries = toRevisions(revisions).map((revision): HistoryEntry => {
    const { pods, ready } = counts.find(({ name }) => name === revision.name) ?? { pods: 0, ready: 0 };
    const result = summaries.get(revision.name);
    return { ...revision, pods, ready, ...(result === undefined ? {} : { result }) };
  });
  return toHistory(workload, entries);
}

function toHistory(workload: GameWorkload, entries: HistoryEntry[]): History {
  const { status = {}, spec } = workload;
  const findByName = (name: string | undefined) => entries.find((entry) => entry.name === name);
  const stable = findByName(status.canary?.revision) ?? findByName(status.currentRevision);
  const update = findEqualRevision(entries, spec.template, getReferencedRevisionNames(status)) ?? undefined;
  return { workload, entries, stable, update };
}

function parseRolloutResult({ metadata }: ControllerRevision): RolloutResult | undefined {
  try {
    return JSON.parse(metadata.annotations?.[ROLLOUT_SUMMARY_ANNOTATION] ?? 'null') ?? undefined;
  } catch {
    return undefined;
  }
}

/** Formats a workload as on the command line: `gamedeployment/lobby`. */
export const formatWorkloadName = ({ kind, metadata: { name } }: GameWorkload): string =>
  `${kind.toLowerCase()}/${name}`;

/** Returns the values of the ROLE column and of `roles` in JSON output. Empty for an old revision. */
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
