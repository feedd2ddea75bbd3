/** The dependencies of backups, their repositories and their schedules. */
import type { ResticNode } from '../../core/backups/repository/observation.ts';
import type { ResticImage } from '../../core/restic/pod.ts';
import type { ComputeBackupRepository } from '../../crds/compute/compute-backup-repository.ts';
import type { ComputeBackupSchedule } from '../../crds/compute/compute-backup-schedule.ts';
import type { ComputeNode } from '../../crds/compute/compute-node.ts';
import type { ComputeNodeBackup } from '../../crds/compute/compute-node-backup.ts';
import type { StoreReader } from '../../kubernetes/store-reader.ts';
import type { RecorderPorts, Stores } from '../ports.ts';
import type { ResticPods } from '../restic/pods.ts';

export interface BackupStores {
  backups: StoreReader<ComputeNodeBackup>;
  repositories: StoreReader<ComputeBackupRepository>;
  schedules: StoreReader<ComputeBackupSchedule>;
}

/** A cluster that responds, and may have restic pods. */
export interface ResticCluster {
  uid: string;
  isLocal: boolean;
  pods: ResticPods;
  listNodes(): ResticNode[];
}

/** What VMs add: their objects, their member clusters, and nodes whose agents have restic. */
export interface VmSources {
  computeNodes: StoreReader<ComputeNode>;
  /** `isKnown` is false while a cluster has neither synced nor been silent for long enough to count as unreachable. */
  listClusters(): { clusters: ResticCluster[]; hasUnreachableCluster: boolean; isKnown: boolean };
}

export interface BackupPorts extends BackupStores, Pick<RecorderPorts, 'client' | 'recorder' | 'log' | 'nowMs'> {
  stores: Pick<Stores, 'persistentVolumeClaims' | 'nodes'>;
  /** The controller's own cluster, which has all worlds. */
  local: ResticCluster;
  /** Without it, only VMs can be backed up. */
  image?: ResticImage;
  /** How long a pod may take to start. */
  timeoutMs: number;
  vms?: VmSources;
}
