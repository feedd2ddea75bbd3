/** The dependencies of the ComputeNode activities. */

import type { PlacementPolicy } from '../../core/compute-node/placement/types.ts';
import type { ComputeBackupRepository } from '../../crds/compute/compute-backup-repository.ts';
import type { ComputeBackupSchedule } from '../../crds/compute/compute-backup-schedule.ts';
import type { ComputeDisk } from '../../crds/compute/compute-disk.ts';
import type { ComputeNode } from '../../crds/compute/compute-node.ts';
import type { ComputeNodeBackup } from '../../crds/compute/compute-node-backup.ts';
import type { ComputeNodeStatus } from '../../crds/compute/compute-node-status.ts';
import type { StoreReader } from '../../kubernetes/store-reader.ts';
import type { RecorderPorts } from '../ports.ts';
import type { CommandHistoryPorts } from '../repeated-command.ts';
import type { ClusterRegistry } from './clusters/registry.ts';

export interface VmConfig {
  policy: PlacementPolicy;
  unreachableAfterMs: number;
  schedulingTimeoutMs: number;
  /** The keys allowed in `spec.network.podAnnotations`. */
  podAnnotations: string[];
}

export interface VmPorts extends CommandHistoryPorts, Pick<RecorderPorts, 'client' | 'recorder' | 'log' | 'nowMs'> {
  config: VmConfig;
  /** The only namespaces that are served. Undefined for all. */
  servedNamespaces: readonly string[] | undefined;
  computeNodes: StoreReader<ComputeNode>;
  computeDisks: StoreReader<ComputeDisk>;
  backups: StoreReader<ComputeNodeBackup>;
  repositories: StoreReader<ComputeBackupRepository>;
  schedules: StoreReader<ComputeBackupSchedule>;
  clusters: ClusterRegistry;
  onPlacement(durationMs: number): void;
  onStatusWritten(before: ComputeNodeStatus | undefined, after: ComputeNodeStatus): void;
}
