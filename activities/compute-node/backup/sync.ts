/** Observes a ComputeNodeBackup, stores its status and returns its next step. */
import { randomUUID } from 'node:crypto';
import { listBackupEvents } from '../../../core/compute-node/backup/events.ts';
import type { BackupObservation } from '../../../core/compute-node/backup/observation.ts';
import { type BackupPlan, planBackup } from '../../../core/compute-node/backup/plan.ts';
import type { BackupStep } from '../../../core/compute-node/backup/steps.ts';
import type { Backup } from '../../../core/restic/backup.ts';
import { canonicalJson } from '../../../core/util/canonical-json.ts';
import type { BackupStatus, ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import { computeNodeBackups } from '../../../kubernetes/resource-types.ts';
import { retryOnConflict } from '../../../kubernetes/retry-on-conflict.ts';
import type { BackupKey } from '../../backups/types.ts';
import { stampStepError } from '../../step-runner.ts';
import type { VmPorts } from '../ports.ts';
import { recordVmEvent } from '../status.ts';
import { type ObservedBackup, observe, observeCached } from './observe.ts';

export interface BackupSnapshot extends ObservedBackup {
  backup: Backup;
  step: BackupStep | undefined;
}

/** Returns undefined if the object does not exist. `outcome` is that of a step that has just run. */
export function syncBackup(
  ports: VmPorts,
  key: BackupKey,
  outcome?: Pick<BackupStatus, 'stepError'>,
): Promise<BackupSnapshot | undefined> {
  return retryOnConflict(async () => {
    const stored = await findObject(ports.client, computeNodeBackups, key);
    if (stored?.spec.computeNode === undefined) return undefined;
    const observed = await observe(ports, stored);
    const stepError =
      outcome === undefined ? stored.status?.stepError : stampStepError(ports, outcome.stepError, stored);
    const { status, step } = plan(ports, { ...stored, status: { ...stored.status, stepError } }, observed.observation);
    return { ...observed, step, backup: await writeStatus(ports, stored, status) };
  });
}

/** True if the caches show that `syncBackup` would change the status or find a step that is not being retried already. */
export function backupNeedsSync(ports: VmPorts, backup: ComputeNodeBackup): boolean {
  const { status, step } = plan(ports, backup, observeCached(ports, backup));
  const hasNewStep = step !== undefined && status.stepError?.step !== step;
  return hasNewStep || canonicalJson(status) !== canonicalJson(backup.status);
}

const plan = ({ nowMs, config }: VmPorts, backup: ComputeNodeBackup, observation: BackupObservation): BackupPlan =>
  planBackup(backup, observation, { nowMs: nowMs(), timeoutMs: config.schedulingTimeoutMs, newId: randomUUID() });

/** Skips an unchanged status. @throws a conflict if the object has changed since `stored` was read. */
async function writeStatus(ports: VmPorts, stored: ComputeNodeBackup, status: BackupStatus): Promise<Backup> {
  if (canonicalJson(status) === canonicalJson(stored.status)) return { ...stored, status };
  const written = await ports.client.replaceStatus(computeNodeBackups, { ...stored, status });
  for (const { type, ...event } of listBackupEvents(stored, status)) recordVmEvent(ports, stored, type, event);
  return { ...written, status };
}
