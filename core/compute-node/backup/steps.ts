/** Each step is an activity type, so the names must not change. */
const BACKUP_STEPS = [
  'addBackupFinalizer',
  'createBackupPod',
  'updateBackupPod',
  'markBackupClaim',
  'deleteBackupPod',
  'deleteBackupClaim',
  'removeBackupFinalizer',
] as const;
export type BackupStep = (typeof BACKUP_STEPS)[number];
