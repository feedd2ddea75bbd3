/** The payloads of the ComputeNodeBackup activities. They are stored in histories, so they hold no spec and no messages. */
import type { WorldStep } from '../../core/backups/worlds/plan.ts';
import type { BackupStep } from '../../core/compute-node/backup/steps.ts';
import type { BackupPhase } from '../../crds/compute/compute-node-backup.ts';

export interface BackupKey {
  namespace: string;
  name: string;
}

export interface BackupProgress {
  phase: BackupPhase | 'Deleted';
  reason?: string;
  /** The ComputeNode that is being backed up, until the backup has ended. */
  source?: { name: string; uid: string };
  /** The ComputeNode or the claim that is being restored. */
  restoring?: string;
  /** Only for a claim: all that has happened so far, for the audit. */
  notes?: string[];
  /** True if nothing is under way that the workflow must wait for. */
  isSettled: boolean;
  next?: BackupStep | WorldStep;
}

export type BackupActivities = Record<
  BackupStep | WorldStep | 'syncBackup',
  (key: BackupKey) => Promise<BackupProgress>
>;
