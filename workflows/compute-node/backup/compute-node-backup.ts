/**
 * The workflow of one ComputeNodeBackup. A run takes the backup, sends it to new VMs or deletes it, and ends when nothing
 * is under way. The agents copy the disk, and no activity waits for that. All state is in the object's status.
 */
import { proxyActivities } from '@temporalio/workflow';
import type { BackupActivities, BackupKey, BackupProgress } from '../../../activities/compute-node/backup/types.ts';
import { displayPhase, runSteps, STEP_OPTIONS } from '../step-loop.ts';

const activities = proxyActivities<BackupActivities>(STEP_OPTIONS);

const MAX_RETRY_MS = 30_000;

export function computeNodeBackup(key: BackupKey): Promise<BackupProgress> {
  return runSteps<BackupProgress>(key, {
    run: (step) => activities[step ?? 'syncBackup'](key),
    display: (progress) => displayPhase(progress, progress.restoring && `restoring \`${progress.restoring}\``),
    isDone: ({ isSettled }) => isSettled,
    maxRetryMs: MAX_RETRY_MS,
  });
}
