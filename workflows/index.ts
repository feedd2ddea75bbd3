/** Entry point of the workflow bundle. The exported names are the workflow types and must not change. */
export { clusterIdentity as doorbell } from './cluster-identity/cluster-identity.ts';
export { computeNodeBackup } from './compute-node/backup/compute-node-backup.ts';
export { computeNode } from './compute-node/compute-node.ts';
export { computeBackupRepository } from './compute-node/repository/compute-backup-repository.ts';
export { computeBackupSchedule } from './compute-node/schedule/compute-backup-schedule.ts';
export { deployment } from './deployment/deployment.ts';
export { hookRun } from './hooks/hook-run.ts';
export { notification } from './notifier/notification.ts';
export { prewarm } from './prewarm/prewarm.ts';
export { release } from './release/release.ts';
export { rollout } from './rollout/rollout.ts';
export { workload } from './workload/workload.ts';
