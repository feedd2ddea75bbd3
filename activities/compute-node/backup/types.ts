/** The payloads of the ComputeNodeBackup activities. They are stored in histories, so they hold no spec and no messages. */
import type { BackupStep } from '../../../core/compute-node/backup/steps.ts';
import type { BackupPhase } from '../../../crds/compute/compute-node-backup.ts';

export interface BackupKey {
  namespace: string;
  name: string;
}

export interface BackupProgress {
  phase: BackupPhase | 'Deleted';
  reason?: string;
  /** The ComputeNode that is being backed up, until the backup has ended. */
  source?: { name: string; uid: string };
  /** The ComputeNode that is being restored. */
  restoring?: string;
  /** True if nothing is under way that the workflow must wait for. */
  isSettled: boolean;
  next?: BackupStep;
}

export type BackupActivities = Record<BackupStep | 'syncBackup', (key: BackupKey) => Promise<BackupProgress>>;
