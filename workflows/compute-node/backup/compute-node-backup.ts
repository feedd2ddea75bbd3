/**
 * The workflow of one ComputeNodeBackup. A run takes the backup, sends it to new VMs or deletes it, and ends when nothing
 * is under way. The agents copy the disk, and no activity waits for that. All state is in the object's status.
 */
import { condition, continueAsNew, proxyActivities, setHandler, workflowInfo } from '@temporalio/workflow';
import type { BackupActivities, BackupKey, BackupProgress } from '../../../activities/compute-node/backup/types.ts';
import { wake } from '../../messages.ts';
import { displayPhase, FIRST_RETRY_MS, MAX_HISTORY_EVENTS, STEP_OPTIONS } from '../step-loop.ts';

const activities = proxyActivities<BackupActivities>(STEP_OPTIONS);

const MAX_RETRY_MS = 30_000;

export async function computeNodeBackup(key: BackupKey): Promise<BackupProgress> {
  let needsReconcile = false;
  setHandler(wake, () => {
    needsReconcile = true;
  });
  const hasWork = (): boolean => needsReconcile;
  let progress: BackupProgress | undefined;
  let retryMs = FIRST_RETRY_MS;
  for (;;) {
    if (workflowInfo().historyLength > MAX_HISTORY_EVENTS) await continueAsNew<typeof computeNodeBackup>(key);
    needsReconcile = false;
    const activity: keyof BackupActivities = progress?.next ?? 'syncBackup';
    progress = await activities[activity](key);
    displayPhase(progress, progress.restoring && `restoring \`${progress.restoring}\``);
    if (progress.isSettled && !hasWork()) return progress;
    if (progress.next !== activity) retryMs = FIRST_RETRY_MS;
    else if (!(await condition(hasWork, retryMs))) retryMs = Math.min(2 * retryMs, MAX_RETRY_MS);
    if (progress.next === undefined) await condition(hasWork);
  }
}
