/** Names, labels and annotations that the backups of VMs and of worlds share. They are stored in clusters and must not change. */
import { COMPUTE_GROUP } from '../../crds/api.ts';

export const BACKUP_FINALIZER = `${COMPUTE_GROUP}/backup-protection`;
/** The name of the ComputeNodeBackup, on its pod and its claim. They have none of the labels of a VM's objects. */
export const BACKUP_LABEL = `${COMPUTE_GROUP}/backup`;
/** The `status.transfer.id` that a pod was created for. */
export const TRANSFER_ANNOTATION = `${COMPUTE_GROUP}/transfer`;

/** The name of the agents' ClusterRole, and of their ServiceAccount and RoleBinding in each namespace. */
export const AGENT_ACCOUNT = 'holdfast-vm-agent';
/**
 * The ServiceAccount of restic pods with a workload identity, and its ClusterRole. The name is fixed, so that the author of a
 * repository cannot choose another account's permissions. It is not `AGENT_ACCOUNT`, whose identity the VMs' pods would get.
 */
export const RESTIC_ACCOUNT = 'holdfast-restic';
export const RESTIC_CONTAINER = 'restic';
