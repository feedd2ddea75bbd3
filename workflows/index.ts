/** Entry point of the workflow bundle. The exported names are the workflow types and must not change. */

export { auditRecord } from './audit/record.ts';
export { computeBackupRepository } from './backups/compute-backup-repository.ts';
export { computeBackupSchedule } from './backups/compute-backup-schedule.ts';
export { computeNodeBackup } from './backups/compute-node-backup.ts';
export { clusterIdentity as doorbell } from './cluster-identity/cluster-identity.ts';
export { computeNode } from './compute-node/compute-node.ts';
export { diskErasure } from './compute-node/disk-erasure.ts';
export { deployment } from './deployment/deployment.ts';
export { hookRun } from './hooks/hook-run.ts';
export { notification } from './notifier/notification.ts';
export { prewarm } from './prewarm/prewarm.ts';
export { release } from './release/release.ts';
export { rollout } from './rollout/rollout.ts';
export { workload } from './workload/workload.ts';
