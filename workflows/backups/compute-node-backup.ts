/**
 * The workflow of one ComputeNodeBackup. A run takes the backup, restores a claim, sends a disk to new VMs or deletes it, and ends when nothing
 * is under way. The agents copy the disk, and no activity waits for that. All state is in the object's status.
 */

import { getExternalWorkflowHandle, isCancellation, proxyActivities } from '@temporalio/workflow';
import type { BackupActivities, BackupKey, BackupProgress } from '../../activities/backups/types.ts';
import { writeNote } from '../audit/notes.ts';
import { computeNodeId } from '../ids.ts';
import { wake } from '../messages.ts';
import { displayPhase, runSteps, STEP_OPTIONS } from '../step-loop.ts';
import { BACKUP_SUMMARIES } from './summaries.ts';

const activities = proxyActivities<BackupActivities>(STEP_OPTIONS);

const MAX_RETRY_MS = 30_000;

export function computeNodeBackup(key: BackupKey): Promise<BackupProgress> {
  let source: BackupProgress['source'];
  const noted = new Set<string>();
  return runSteps<BackupProgress>(key, {
    async run(step) {
      const name = step ?? 'syncBackup';
      const progress = await activities[name].executeWithOptions({ summary: BACKUP_SUMMARIES[name] }, [key]);
      if (source !== undefined && progress.source === undefined) await wakeVm(key, source);
      source = progress.source;
      for (const note of new Set(progress.notes).difference(noted)) {
        noted.add(note);
        writeNote(note);
      }
      return progress;
    },
    display: (progress) => displayPhase(progress, progress.restoring && `restoring \`${progress.restoring}\``),
    isDone: ({ isSettled }) => isSettled,
    maxRetryMs: MAX_RETRY_MS,
  });
}

/** A backup can end without a change of its VM, whose workflow notes how it ended. */
async function wakeVm({ namespace }: BackupKey, { name, uid }: NonNullable<BackupProgress['source']>): Promise<void> {
  try {
    await getExternalWorkflowHandle(computeNodeId({ namespace, name })).signal(wake, { uid, reason: 'backup' });
  } catch (error) {
    // Otherwise the VM is gone, and so is its workflow.
    if (isCancellation(error)) throw error;
  }
}
