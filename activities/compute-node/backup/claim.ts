/** Observes the claim and the pod of a backup without a repository, and creates them. */

import { requestPatch } from '../../../core/compute-node/backup/claim/pod.ts';
import { findVolumeNode, isInClusterOf } from '../../../core/compute-node/backup/claim/shared-node.ts';
import {
  type BackupObjects,
  type MarkedVolumeClaim,
  unobserved,
} from '../../../core/compute-node/backup/observation.ts';
import { rootDiskOf } from '../../../core/compute-node/disks/disk.ts';
import { CLAIMS_UNKNOWN } from '../../../core/compute-node/disks/resolve.ts';
import { isPlaced } from '../../../core/compute-node/observation.ts';
import { isComplete } from '../../../core/restic/backup.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import type { ClusterConnection } from '../clusters/connection.ts';
import type { ClusterAccess } from '../clusters/registry.ts';
import type { VmPorts } from '../ports.ts';
import { listVmsOf } from './indexes.ts';
import type { ClusterBackups } from './objects.ts';
import type { BackupStore } from './store.ts';

export const createClaimStore = (ports: VmPorts, backup: ComputeNodeBackup): BackupStore => ({
  observeCached: () => ({
    found: listSearched(ports, backup).flatMap(({ backups, ...location }) =>
      backups.listMarkedCached(backup.metadata).map((claim) => ({ ...location, ...claim })),
    ),
  }),
  async observe() {
    const found: MarkedVolumeClaim[] = [];
    for (const { backups, ...location } of listSearched(ports, backup))
      for (const claim of await backups.listMarked(backup.metadata)) found.push({ ...location, ...claim });
    return { found };
  },
  listReaders: () => listVmsOf(ports, backup.metadata),
  resolveCluster: (recorded) => followClaim(ports, backup, recorded),
  observeObjectsCached: (connection) => ({
    ...connection.backups.observeCached(backup),
    ...locate(ports, connection, backup),
  }),
  observeObjects: async (connection) => ({
    ...(await connection.backups.observe(backup)),
    ...locate(ports, connection, backup),
  }),
  createPod: (connection, input) => connection.backups.create(input),
  toPodPatch: requestPatch,
});

function locate(
  ports: VmPorts,
  { uid = '', cache }: ClusterConnection,
  backup: ComputeNodeBackup,
): Pick<BackupObjects, 'clusterUid' | 'claimNode' | 'diskNode'> {
  const { namespace = '' } = backup.metadata;
  const nodeOf = (claimName = ''): string | undefined =>
    findVolumeNode(cache.storage.findVolumeClaim(namespace, claimName), cache.nodes);
  const own = { clusterUid: uid, claimNode: nodeOf(backup.status?.claimName) };
  const vm = ports.computeNodes.get({ namespace, name: backup.spec.computeNode ?? '' });
  if (vm === undefined || !isPlaced(vm) || !isInClusterOf(backup, vm)) return own;
  const { claimName } = rootDiskOf(vm, vm.status.placement);
  return { ...own, diskNode: claimName === undefined ? vm.status.placement.node : nodeOf(claimName) };
}

/** The clusters in which a claim may have the backup that the status does not know of. */
function listSearched(
  ports: VmPorts,
  backup: ComputeNodeBackup,
): (Pick<MarkedVolumeClaim, 'cluster' | 'clusterUid'> & { backups: ClusterBackups })[] {
  if (isComplete(backup)) return [];
  return ports.clusters
    .list()
    .flatMap(({ name, connection }) =>
      connection?.isFresh() ? { cluster: name, clusterUid: connection.uid ?? '', backups: connection.backups } : [],
    );
}

/** A completed backup follows its claim into a rebuilt cluster. Unlike a VM, it does no harm by existing twice. */
function followClaim({ clusters }: VmPorts, backup: ComputeNodeBackup, access: ClusterAccess): ClusterAccess {
  const { cluster = '', claimName = '' } = backup.status ?? {};
  if (access.kind === 'connected')
    return access.connection.cache.storage.isKnownIn(backup.metadata.namespace)
      ? access
      : unobserved(backup, 'ClaimsUnknown', CLAIMS_UNKNOWN);
  if (access.kind === 'stale' || access.successorUid === undefined) return access;
  const successor = clusters.find({ cluster, clusterUid: access.successorUid });
  const claims = successor.kind === 'connected' ? successor.connection.backups.observeCached(backup).claims : [];
  if (isComplete(backup) && claims.includes(claimName)) return successor;
  return {
    ...access,
    message: `The name ${cluster} now refers to a different cluster, which does not have the backup`,
  };
}
