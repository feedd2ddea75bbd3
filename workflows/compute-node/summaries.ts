/** What each activity does, for Temporal's UI. */
import type { BackupActivities } from '../../activities/compute-node/backup/types.ts';
import type { RepositoryActivities } from '../../activities/compute-node/repository/types.ts';
import type { Step } from '../../core/compute-node/steps.ts';

export const VM_SUMMARIES: Record<Step | 'syncVm', string> = {
  syncVm: 'Check the VM',
  addVmFinalizer: 'Add the finalizer',
  placeVm: 'Choose a node',
  reserveVmChange: 'Reserve room for the changed spec',
  createVmPod: 'Create the pod',
  updateVmPod: 'Send the latest request to the pod',
  upgradeVmPod: "Upgrade the pod's images",
  protectVm: 'Protect the pod and the claims',
  expandVmClaim: "Expand the root disk's claim",
  deleteVmPod: 'Delete the pod',
  releaseVm: 'Release the node and the disks',
  removeVmFinalizer: 'Remove the finalizer',
  placeVmTarget: 'Choose a node to migrate to',
  createVmTarget: 'Create the pod on the new node',
  relayVmMigration: "Pass on the migration's messages",
  adoptVmTarget: 'Switch to the new node',
  releaseVmPeer: 'Clean up after the migration',
  restoreVmUserData: 'Fetch the user data from the backup',
  restoreVmDisks: 'Fetch the disks from the backup',
  deleteVmRestorePod: "Delete the restore's pod",
  completeVmRestore: 'Complete the restore',
  recoverVm: 'Switch to other disks or another node',
  replaceVmObjects: 'Clean up after the switch',
};

export const BACKUP_SUMMARIES: Record<keyof BackupActivities, string> = {
  syncBackup: 'Check the backup',
  addBackupFinalizer: 'Add the finalizer',
  createBackupPod: 'Create the pod that copies the disks',
  updateBackupPod: 'Send the latest request to the pod',
  markBackupClaim: 'Record the backup on its claim',
  deleteBackupPod: 'Delete the pod',
  deleteBackupClaim: 'Delete the claim',
  removeBackupFinalizer: 'Remove the finalizer',
};

export const REPOSITORY_SUMMARIES: Record<keyof RepositoryActivities, string> = {
  syncRepository: 'Check the repository',
  createRepositoryPod: 'Create the pod that runs restic',
  recordSnapshots: "Record the repository's backups",
  deleteRepositoryPods: 'Delete the restic pods',
};
