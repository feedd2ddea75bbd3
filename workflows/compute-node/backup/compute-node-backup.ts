/**
 * The workflow of one ComputeNodeBackup. A run takes the backup, sends it to new VMs or deletes it, and ends when nothing
 * is under way. The agents copy the disk, and no activity waits for that. All state is in the object's status.
 */
import {
  condition,
  continueAsNew,
  proxyActivities,
  setCurrentDetails,
  setHandler,
  upsertSearchAttributes,
  workflowInfo,
} from '@temporalio/workflow';
import type { BackupActivities, BackupKey, BackupProgress } from '../../../activities/compute-node/backup/types.ts';
import { wake } from '../../messages.ts';
import { VM_QUEUE } from '../../queues.ts';
import { phaseAttribute } from '../../search-attributes.ts';

const activities = proxyActivities<BackupActivities>({
  taskQueue: VM_QUEUE,
  startToCloseTimeout: '5m',
  heartbeatTimeout: '10s',
  retry: { initialInterval: '1s', maximumInterval: '15s' },
});

const MAX_HISTORY_EVENTS = 2_000;
const FIRST_RETRY_MS = 1_000;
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
    display(progress);
    if (progress.isSettled && !hasWork()) return progress;
    if (progress.next !== activity) retryMs = FIRST_RETRY_MS;
    else if (!(await condition(hasWork, retryMs))) retryMs = Math.min(2 * retryMs, MAX_RETRY_MS);
    if (progress.next === undefined) await condition(hasWork);
  }
}

function display({ phase, reason, restoring }: BackupProgress): void {
  setCurrentDetails(
    [`**${phase}**`, reason && `(${reason})`, restoring && `restoring \`${restoring}\``].filter(Boolean).join(' '),
  );
  if (workflowInfo().typedSearchAttributes.get(phaseAttribute) !== phase)
    upsertSearchAttributes([{ key: phaseAttribute, value: phase }]);
}
