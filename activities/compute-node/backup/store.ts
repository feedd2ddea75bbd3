/** What differs between a backup in a claim and one in a repository, outside the planner. */
import type { BackupObjects, BackupObservation, ObservedVm } from '../../../core/compute-node/backup/observation.ts';
import type { StoredVm } from '../../../core/compute-node/observation.ts';
import type { PodPatch } from '../../../core/compute-node/pod-updates.ts';
import type { NodeRuntime } from '../../../core/compute-node/protocol.ts';
import type { Backup } from '../../../core/restic/backup.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { ClusterConnection } from '../clusters/connection.ts';
import type { ClusterAccess } from '../clusters/registry.ts';

type Destination = Pick<BackupObservation, 'found' | 'repository'>;

export interface BackupStore {
  observeCached(): Destination;
  observe(): Promise<Destination>;
  /** The VMs that the backup, once it is complete, sends its data to. */
  listReaders(): readonly ComputeNode[];
  /** `recorded` is the cluster in the backup's status. */
  resolveCluster(recorded: ClusterAccess): ClusterAccess;
  observeObjectsCached(connection: ClusterConnection): BackupObjects;
  observeObjects(connection: ClusterConnection): Promise<BackupObjects>;
  createPod(
    connection: ClusterConnection,
    input: { backup: Backup; vm: StoredVm; runtime: NodeRuntime },
    observation: BackupObservation,
  ): Promise<void>;
  toPodPatch(backup: Backup, pod: Pod, vms: readonly ObservedVm[]): PodPatch | undefined;
}
