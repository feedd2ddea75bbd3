/** What each activity does, for Temporal's UI. */
import type { RepositoryActivities } from '../../activities/backups/repository/types.ts';
import type { BackupActivities } from '../../activities/backups/types.ts';

export const BACKUP_SUMMARIES: Record<keyof BackupActivities, string> = {
  syncBackup: 'Check the backup',
  addBackupFinalizer: 'Add the finalizer',
  createBackupPod: 'Create the pod that copies the disks',
  updateBackupPod: 'Send the latest request to the pod',
  markBackupClaim: 'Record the backup on its claim',
  deleteBackupPod: 'Delete the pod',
  deleteBackupClaim: 'Delete the claim',
  removeBackupFinalizer: 'Remove the finalizer',
  addWorldFinalizer: 'Add the finalizer',
  stopWorldServers: "Ask the claim's servers to stop",
  runWorldHook: 'Start the hook',
  createWorldPod: 'Create the pod that copies the files',
  deleteWorldPod: 'Delete the pod',
  removeWorldFinalizer: 'Remove the finalizer',
};

export const REPOSITORY_SUMMARIES: Record<keyof RepositoryActivities, string> = {
  syncRepository: 'Check the repository',
  createRepositoryPod: 'Create the pod that runs restic',
  recordSnapshots: "Record the repository's backups",
  deleteRepositoryPods: 'Delete the restic pods',
};
