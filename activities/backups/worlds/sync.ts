/** Observes the ComputeNodeBackup of a claim, stores its status and returns its next step. */
import { randomUUID } from 'node:crypto';
import type { WorldObservation } from '../../../core/backups/worlds/observation.ts';
import { planWorldBackup, type WorldPlan, type WorldStep } from '../../../core/backups/worlds/plan.ts';
import { listWorldEvents } from '../../../core/backups/worlds/reports.ts';
import type { Backup } from '../../../core/restic/backup.ts';
import { canonicalJson } from '../../../core/util/canonical-json.ts';
import type { BackupStatus, ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import { recordEvent } from '../../../kubernetes/event-recorder.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import { whenCached } from '../../../kubernetes/idempotent-writes.ts';
import { computeNodeBackups } from '../../../kubernetes/resource-types.ts';
import { retryOnConflict } from '../../../kubernetes/retry-on-conflict.ts';
import { type StepKey, stampStepError } from '../../step-runner.ts';
import type { BackupPorts } from '../ports.ts';
import { type ListPods, listPodsWith, observeWorld } from './observe.ts';

export interface SyncedWorld {
  backup: Backup;
  observation?: WorldObservation;
  step?: WorldStep;
}

/** A repository or a backup that a cache lacks would fail a locked backup at once. */
const isSynced = ({ backups, repositories }: BackupPorts, namespace: string | undefined): boolean =>
  backups.in(namespace).isSynced && repositories.in(namespace).isSynced;

/** Before a hook or a pod starts, the cache must have every backup that began before this one's transfer. */
async function hasEarlierBackups({ backups }: BackupPorts, backup: Backup): Promise<boolean> {
  const { namespace, resourceVersion = '0' } = backup.metadata;
  if (backup.status.transfer?.stage !== 'Creating') return true;
  await whenCached(backups, backup);
  return backups.in(namespace).hasReached(resourceVersion);
}

const plan = ({ nowMs, timeoutMs }: BackupPorts, backup: Backup, observation: WorldObservation): WorldPlan =>
  planWorldBackup(backup, observation, { nowMs: nowMs(), timeoutMs, newId: randomUUID() });

/** Returns undefined if the object does not exist. `outcome` is that of a step that has just run. */
export function syncWorldBackup(
  ports: BackupPorts,
  key: StepKey,
  outcome?: Pick<BackupStatus, 'stepError'>,
): Promise<SyncedWorld | undefined> {
  return retryOnConflict(async () => {
    const stored = await findObject(ports.client, computeNodeBackups, key);
    if (stored?.spec.claim === undefined) return undefined;
    const stepError = outcome ? stampStepError(ports, outcome.stepError, stored) : stored.status?.stepError;
    const backup = { ...stored, status: { ...stored.status, stepError } };
    if (!isSynced(ports, key.namespace) || !(await hasEarlierBackups(ports, backup))) return { backup };
    const observation = await observeWorld(ports, backup, listPodsWith(ports));
    const { status, step } = plan(ports, backup, observation);
    if (canonicalJson(status) === canonicalJson(stored.status)) return { backup, observation, step };
    const written = await ports.client.replaceStatus(computeNodeBackups, { ...stored, status });
    for (const { action = 'Reconcile', ...event } of listWorldEvents(stored, status))
      recordEvent(ports.recorder, stored, action, event);
    // Only an observation that is made after this write shows that the turn is this backup's alone.
    if (status.transfer !== undefined && status.transfer.id !== stored.status?.transfer?.id)
      return syncWorldBackup(ports, key);
    return { backup: { ...written, status }, observation, step };
  });
}

/** True if `syncWorldBackup` would change the status or find a step that is not being retried already. @throws ApiError */
export async function worldNeedsSync(
  ports: BackupPorts,
  stored: ComputeNodeBackup,
  listPods: ListPods,
): Promise<boolean> {
  if (!isSynced(ports, stored.metadata.namespace)) return false;
  const backup = { ...stored, status: { ...stored.status } };
  const { status, step } = plan(ports, backup, await observeWorld(ports, backup, listPods));
  return (
    (step !== undefined && status.stepError?.step !== step) || canonicalJson(status) !== canonicalJson(stored.status)
  );
}
