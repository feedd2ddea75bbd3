/** One run of a schedule. The names of its backups are fixed, so a retry or a duplicate is harmless. */

import { planRun } from '../../../core/backups/schedule/run.ts';
import { formatErrorLine } from '../../../core/errors.ts';
import { FAIL_ACTION } from '../../../core/restic/event-actions.ts';
import { formatRfc3339 } from '../../../core/util/timestamps.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import { recordWarning } from '../../../kubernetes/event-recorder.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import { mergePatch } from '../../../kubernetes/patches.ts';
import { computeBackupSchedules, computeNodeBackups } from '../../../kubernetes/resource-types.ts';
import { heartbeating } from '../../step-runner.ts';
import type { BackupPorts } from '../ports.ts';
import { observeSchedule } from './observe.ts';
import type { RunReport, ScheduleActivities, ScheduleKey } from './types.ts';

export function createScheduleActivities(ports: BackupPorts): ScheduleActivities {
  return { createScheduledBackups: (key) => heartbeating(() => runSchedule(ports, key)) };
}

async function runSchedule(ports: BackupPorts, key: ScheduleKey): Promise<RunReport> {
  const { client, recorder } = ports;
  const nowMs = ports.nowMs();
  const schedule = await findObject(client, computeBackupSchedules, key);
  const run = schedule && planRun(await observeSchedule(ports, schedule), nowMs);
  if (schedule === undefined || run === undefined) return { created: 0 };
  for (const backup of run.remove) await removeFailure(ports, backup);
  const refusals: string[] = [];
  for (const backup of run.create) {
    const refusal = await createBackup(ports, backup);
    if (refusal !== undefined) refusals.push(refusal);
  }
  const dueAt = formatRfc3339(run.dueMs);
  const done = run.isRetry ? { lastRetryAt: formatRfc3339(nowMs) } : { lastRunAt: dueAt };
  // Without that time the run stays due, and the leader starts it again.
  const status = refusals.length > 0 ? { runError: refusals[0] } : { runError: null, ...done };
  const patch = mergePatch({ uid: schedule.metadata.uid }, { status });
  await client.patch(computeBackupSchedules, key, patch, { subresource: 'status' });
  if (run.unfinished.length > 0) {
    const names = run.unfinished.map(({ metadata }) => metadata.name).join(', ');
    const message = `The run skipped each VM or claim whose previous backup has not ended: ${names}`;
    recordWarning(recorder, schedule, FAIL_ACTION, { reason: 'BackupSkipped', message });
  }
  return { dueAt, created: run.create.length - refusals.length };
}

/** Returns why the API server refuses the backup, so that the other VMs still get theirs. */
async function createBackup({ client }: BackupPorts, backup: ComputeNodeBackup): Promise<string | undefined> {
  try {
    await client.create(computeNodeBackups, backup);
    return undefined;
  } catch (error) {
    if (isApiError(error, 'alreadyExists')) return undefined;
    if (!isApiError(error) || error.status === undefined || error.reason === 'tooManyRequests') throw error;
    return `The backup of ${backup.spec.claim ? `the claim ${backup.spec.claim}` : `ComputeNode ${backup.spec.computeNode}`} cannot be created: ${formatErrorLine(error)}`;
  }
}

/** An error must not hold up the new backups. The next run tries again. */
async function removeFailure({ client, log }: BackupPorts, { metadata }: ComputeNodeBackup): Promise<void> {
  const { namespace, name, uid, resourceVersion } = metadata;
  await client.delete(computeNodeBackups, metadata, { uid, resourceVersion }).catch((error: unknown) => {
    if (!isApiError(error, 'notFound', 'conflict'))
      log.warn({ namespace, name, problem: formatErrorLine(error) }, 'failed to delete a failed backup');
  });
}
