/** Adopts, creates and truncates the ControllerRevisions of one workload. */

import { equalTemplates } from '../../core/pods/normalize-template.ts';
import { revisionOf } from '../../core/pods/predicates.ts';
import { serverOf } from '../../core/restic/listed.ts';
import { isRevisionOfKind, revisionsToDelete, templateOf } from '../../core/revisions/revisions.ts';
import { isLabelValue } from '../../core/util/label-syntax.ts';
import { hasController, isControlledBy } from '../../core/util/ownership.ts';
import { formatStatusMessage } from '../../core/util/status-message.ts';
import { REVISION_LABEL } from '../../core/well-known-keys.ts';
import { getRevisionHistoryLimit, listPinnedRevisions } from '../../core/workload/history-limit.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { ControllerRevision, KubernetesObject } from '../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { recordWarning } from '../../kubernetes/event-recorder.ts';
import { mergePatch } from '../../kubernetes/patches.ts';
import { controllerRevisions, pods } from '../../kubernetes/resource-types.ts';
import { listControlled, type RecorderPorts } from '../ports.ts';
import { listRevisions } from './list.ts';

/** Errors that mean another writer changed or deleted the object first. */
const isLostRace = (error: unknown): boolean => isApiError(error, 'conflict', 'notFound', 'gone', 'invalid');

/**
 * Returns the workload's revisions from a consistent read, including terminating ones. Adopts orphans that match the
 * selector, unless they were created for the other kind. The caller must have just read the workload, so that a deleted
 * workload adopts nothing.
 */
export async function claimRevisions(
  ports: RecorderPorts,
  workload: GameWorkload,
  signal: AbortSignal,
): Promise<ControllerRevision[]> {
  const items = await listRevisions(ports, workload, signal);
  const owned = items.filter((revision) => isControlledBy(revision, workload.metadata));
  const isOrphan = (revision: ControllerRevision) =>
    !hasController(revision) && !isDeleted(revision) && isRevisionOfKind(revision, workload.kind);
  const orphans = items.filter(isOrphan);
  const adopted = await Promise.all(orphans.map((orphan) => adopt(ports.client, workload, orphan, signal)));
  return [...owned, ...adopted.flatMap((revision) => revision ?? [])];
}

const isDeleted = ({ metadata }: KubernetesObject): boolean => metadata.deletionTimestamp !== undefined;

/** Returns undefined if the revision changed in the meantime. The next call reads it again. */
async function adopt(
  client: KubernetesClient,
  workload: GameWorkload,
  orphan: ControllerRevision,
  signal: AbortSignal,
): Promise<ControllerRevision | undefined> {
  const {
    apiVersion,
    kind,
    metadata: { name, uid = '' },
  } = workload;
  const owner = { apiVersion, kind, name, uid };
  const others = (orphan.metadata.ownerReferences ?? []).filter((reference) => reference.uid !== uid);
  const ownerReferences = [...others, { ...owner, controller: true, blockOwnerDeletion: true }];
  try {
    const patch = mergePatch(orphan.metadata, { metadata: { ownerReferences } });
    return await client.patch(controllerRevisions, orphan.metadata, patch, { signal });
  } catch (error) {
    if (isLostRace(error)) return undefined;
    throw error;
  }
}

/**
 * Returns null if the name is taken by a revision that is terminating, or that has another owner or template.
 * @throws ApiError if the create fails. This includes rejections, which another name would not fix.
 */
export async function createOrGetRevision(
  { client }: RecorderPorts,
  workload: GameWorkload,
  wanted: ControllerRevision,
  signal: AbortSignal,
): Promise<ControllerRevision | null> {
  try {
    return await client.create(controllerRevisions, wanted, { signal });
  } catch (error) {
    if (!isApiError(error, 'alreadyExists')) throw error;
    const found = await client.get(controllerRevisions, wanted.metadata, { signal });
    const isOwned = isControlledBy(found, workload.metadata) && !isDeleted(found);
    const template = templateOf(found);
    return isOwned && template !== null && equalTemplates(template, workload.spec.template) ? found : null;
  }
}

export function warn({ recorder }: RecorderPorts, workload: GameWorkload, reason: string, message: string): void {
  recordWarning(recorder, workload, 'RecordRevision', { reason, message });
}

export const warnRevisionRecreated = (ports: RecorderPorts, workload: GameWorkload, name: string): void =>
  warn(
    ports,
    workload,
    'RevisionDeleted',
    `Revision ${name} was deleted while pods may still use it, and was recreated with the same name.`,
  );

/** Revisions that are kept even if no pod uses them: those named in the status, plus `extraNames`. */
export function protectedRevisionNames(
  status: GameWorkload['status'],
  extraNames: (string | undefined)[],
): Set<string> {
  const names = [...extraNames, ...listPinnedRevisions(status), status?.canary?.revision, status?.currentRevision];
  return new Set(names.filter((name) => name !== undefined));
}

/**
 * Deletes revisions beyond `revisionHistoryLimit`, and those of past restarts. Keeps `live` and every revision used by a
 * pod, even a terminating one.
 * UID and resourceVersion preconditions protect a revision that has just become the newest again. A rejected
 * delete only records an event, so that it does not block pods.
 */
export async function truncateHistory(
  ports: RecorderPorts,
  workload: GameWorkload,
  revisions: ControllerRevision[],
  live: ReadonlySet<string>,
  signal: AbortSignal,
): Promise<void> {
  const limit = getRevisionHistoryLimit(workload);
  const isNeeded = (name: string): boolean => isRestartNeeded(ports, workload, name);
  if (revisionsToDelete(revisions, live, limit, isNeeded).length === 0) return;
  const candidates = revisions.map(({ metadata }) => metadata.name).filter((name) => !live.has(name));
  const kept = new Set([...live, ...(await listRevisionsInUse(ports.client, workload, candidates, signal))]);
  const deletions = revisionsToDelete(revisions, kept, limit, isNeeded).map(async ({ metadata }) => {
    const { name, uid, resourceVersion } = metadata;
    await ports.client
      .delete(controllerRevisions, metadata, { uid, resourceVersion, signal })
      .catch((error: unknown) => {
        if (isApiError(error, 'conflict', 'notFound', 'gone')) return;
        // Retry without a response, or if the server is busy. A webhook or policy rejection affects only this revision.
        if (!isApiError(error) || error.status === undefined || !error.sent) throw error;
        warn(
          ports,
          workload,
          'RevisionKept',
          formatStatusMessage(`Revision ${name} cannot be deleted: ${error.message}`),
        );
      });
  });
  await Promise.all(deletions);
}

/** A rollback with worlds finds the version of a backup by its revision. A cached pod saves the read of the others. */
function isRestartNeeded({ backups, stores }: RecorderPorts, workload: GameWorkload, name: string): boolean {
  const own = backups?.in(workload.metadata.namespace);
  return (
    workload.status?.previousRevisions?.includes(name) === true ||
    listControlled(stores.pods, workload).some((pod) => revisionOf(pod) === name) ||
    (own !== undefined && (!own.isFresh() || own.list().some((backup) => serverOf(backup)?.revision === name)))
  );
}

/** Returns the `names` that owned or orphaned pods use, whether or not those pods match the selector. */
async function listRevisionsInUse(
  client: KubernetesClient,
  { metadata: { namespace, uid } }: GameWorkload,
  names: string[],
  signal: AbortSignal,
): Promise<string[]> {
  const labelValues = names.filter(isLabelValue);
  if (labelValues.length === 0) return [];
  const labelSelector = `${REVISION_LABEL} in (${labelValues.join(',')})`;
  const { items } = await client.list(pods, { namespace, labelSelector, signal });
  const own = items.filter((pod) => isControlledBy(pod, { namespace, uid }) || !hasController(pod));
  return own.map(({ metadata }) => metadata.labels?.[REVISION_LABEL] ?? '');
}
