/** Observes a ComputeBackupRepository, stores its status and returns its next step. */
import { randomUUID } from 'node:crypto';
import {
  listLeftoverPods,
  type ObservedPod,
  type Repository,
  type RepositoryObservation,
} from '../../../core/backups/repository/observation.ts';
import { planRepository, type RepositoryPlan, type RepositoryStep } from '../../../core/backups/repository/plan.ts';
import { listEvents } from '../../../core/backups/repository/summary.ts';
import { canonicalJson } from '../../../core/util/canonical-json.ts';
import type { ComputeBackupRepository, RepositoryStatus } from '../../../crds/compute/compute-backup-repository.ts';
import { recordEvent } from '../../../kubernetes/event-recorder.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import { computeBackupRepositories, type ObjectRef } from '../../../kubernetes/resource-types.ts';
import { retryOnConflict } from '../../../kubernetes/retry-on-conflict.ts';
import { stampStepError } from '../../step-runner.ts';
import type { BackupPorts } from '../ports.ts';
import { listPods, listPodsCached, observe, observeCached } from './observe.ts';
import type { RepositoryKey } from './types.ts';

export interface SyncedRepository {
  /** Undefined if the object is gone. */
  repository?: Repository;
  observation?: RepositoryObservation;
  leftovers?: ObservedPod[];
  step?: RepositoryStep;
}

/** `outcome` is that of a step that has just run. */
export function syncRepository(
  ports: BackupPorts,
  key: RepositoryKey,
  outcome?: Pick<RepositoryStatus, 'stepError'>,
): Promise<SyncedRepository> {
  return retryOnConflict(async () => {
    const stored = await findObject(ports.client, computeBackupRepositories, key);
    if (stored === undefined) {
      const leftovers = listLeftoverPods(undefined, await listPods(ports, key));
      return { leftovers, step: leftovers.length > 0 ? 'deleteRepositoryPods' : undefined };
    }
    const before = stored.status ?? {};
    const observation = await observe(ports, key);
    if (observation === undefined) return { repository: { ...stored, status: before } };
    const stepError = outcome === undefined ? before.stepError : stampStepError(ports, outcome.stepError, stored);
    const { status, step } = plan(ports, { ...stored, status: { ...before, stepError } }, observation);
    const repository = await writeStatus(ports, stored, status);
    // A backup or restore that began before this write is only in an observation that is made after it.
    if (step === 'createRepositoryPod' && canonicalJson(status.task) !== canonicalJson(before.task))
      return syncRepository(ports, key);
    return { repository, observation, step, leftovers: listLeftoverPods(status, observation.pods) };
  });
}

/** True if the caches show that `syncRepository` would change the status or find a step that is not being retried already. */
export function repositoryNeedsSync(ports: BackupPorts, ref: ObjectRef): boolean {
  if (!ports.repositories.in(ref.namespace).isSynced) return false;
  const repository = ports.repositories.get(ref);
  if (repository === undefined) return listLeftoverPods(undefined, listPodsCached(ports, ref)).length > 0;
  const observation = observeCached(ports, ref);
  if (observation === undefined) return false;
  const { status, step } = plan(ports, repository, observation);
  const hasNewStep = step !== undefined && status.stepError?.step !== step;
  return hasNewStep || canonicalJson(status) !== canonicalJson(repository.status);
}

const plan = (
  { nowMs, timeoutMs }: BackupPorts,
  repository: ComputeBackupRepository,
  observation: RepositoryObservation,
): RepositoryPlan =>
  planRepository(repository, observation, {
    nowMs: nowMs(),
    timeoutMs,
    newId: randomUUID(),
  });

/** Skips an unchanged status. @throws a conflict if the object has changed since `stored` was read. */
export async function writeStatus(
  ports: BackupPorts,
  stored: ComputeBackupRepository,
  status: RepositoryStatus,
): Promise<Repository> {
  if (canonicalJson(status) === canonicalJson(stored.status)) return { ...stored, status };
  const written = await ports.client.replaceStatus(computeBackupRepositories, { ...stored, status });
  for (const { action = 'Reconcile', ...event } of listEvents(stored.status ?? {}, status))
    recordEvent(ports.recorder, stored, action, event);
  return { ...written, status };
}
