/** Observes a ComputeNodeBackup's objects and VMs. */

import {
  type BackupObjects,
  type BackupObservation,
  isComplete,
  type MarkedVolumeClaim,
  type ObservedVm,
} from '../../../core/compute-node/backup/observation.ts';
import { findVolumeNode, isInClusterOf } from '../../../core/compute-node/backup/shared-node.ts';
import { rootDiskOf } from '../../../core/compute-node/disks/disk.ts';
import { CLAIMS_UNKNOWN } from '../../../core/compute-node/disks/resolve.ts';
import { isPlaced } from '../../../core/compute-node/observation.ts';
import { isTerminating } from '../../../core/pods/predicates.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import { computeNodes } from '../../../kubernetes/resource-types.ts';
import type { ClusterConnection } from '../clusters/connection.ts';
import type { ClusterAccess } from '../clusters/registry.ts';
import type { VmPorts } from '../ports.ts';
import { listVmsOf } from './indexes.ts';
import { type ClusterBackups, podRefOf } from './objects.ts';
import { readCachedRepository, readRepository, toUploadObjects } from './upload.ts';

export interface ObservedBackup {
  observation: BackupObservation;
  /** Set if the backup has a cluster, and that responds. */
  connection?: ClusterConnection;
}

/** Enough to decide whether to reconcile. */
export function observeCached(ports: VmPorts, backup: ComputeNodeBackup): BackupObservation {
  const vms = listCachedVms(ports, backup).map((vm) => observeVm(ports, vm));
  const found = listSearched(ports, backup).flatMap(({ backups, ...location }) =>
    backups.listMarkedCached(backup.metadata).map((claim) => ({ ...location, ...claim })),
  );
  const access = findCluster(ports, backup);
  const repository = readCachedRepository(ports, backup);
  if (access.kind !== 'connected') return { cluster: access, vms, found, repository };
  const { connection } = access;
  const cluster = repository
    ? toUploadObjects(connection, backup, connection.restic.observeCached(podRefOf(backup.metadata)))
    : { ...connection.backups.observeCached(backup), ...locate(ports, connection, backup) };
  return { cluster, vms, found, repository };
}

/** Reads from the API server whatever would end a copy if a lagging cache did not have it yet. */
export async function observe(ports: VmPorts, backup: ComputeNodeBackup): Promise<ObservedBackup> {
  const repository = await readRepository(ports, backup);
  const vms = (await listCurrentVms(ports, backup)).map((vm) => observeVm(ports, vm));
  const found: MarkedVolumeClaim[] = [];
  for (const { backups, ...location } of listSearched(ports, backup))
    for (const claim of await backups.listMarked(backup.metadata)) found.push({ ...location, ...claim });
  const access = findCluster(ports, backup);
  if (access.kind !== 'connected') return { observation: { cluster: access, vms, found, repository } };
  const { connection } = access;
  try {
    const cluster = repository
      ? toUploadObjects(connection, backup, await connection.restic.observe(podRefOf(backup.metadata)))
      : { ...(await connection.backups.observe(backup)), ...locate(ports, connection, backup) };
    return { connection, observation: { cluster, vms, found, repository } };
  } catch (error) {
    if (!isApiError(error)) throw error;
    ports.log.warn({ cluster: backup.status?.cluster, problem: error.message }, "failed to read a backup's objects");
    return {
      observation: {
        cluster: unobserved(backup, 'RequestFailed', `reading its pod and claim failed (${error.reason})`),
        vms,
        found,
        repository,
      },
    };
  }
}

function locate(
  ports: VmPorts,
  { uid = '', cache }: ClusterConnection,
  backup: ComputeNodeBackup,
): Pick<BackupObjects, 'clusterUid' | 'claimNode' | 'diskNode'> {
  const { namespace = '' } = backup.metadata;
  const nodeOf = (claimName = ''): string | undefined =>
    findVolumeNode(cache.storage.findVolumeClaim(namespace, claimName), cache.nodes);
  const own = { clusterUid: uid, claimNode: nodeOf(backup.status?.claimName) };
  const vm = ports.computeNodes.get({ namespace, name: backup.spec.computeNode });
  if (vm === undefined || !isPlaced(vm) || !isInClusterOf(backup, vm)) return own;
  const { claimName } = rootDiskOf(vm, vm.status.placement);
  return { ...own, diskNode: claimName === undefined ? vm.status.placement.node : nodeOf(claimName) };
}

/** A backup that waits for its cluster says why. A complete one stays ready through a restart or a failed request. */
function unobserved(
  backup: ComputeNodeBackup,
  reason: string,
  text: string,
): Exclude<ClusterAccess, { kind: 'connected' }> {
  if (isComplete(backup) && !isTerminating(backup)) return { kind: 'stale' };
  return { kind: 'unreachable', reason, message: `Cluster ${backup.status?.cluster}: ${text}` };
}

/** The clusters in which a claim may have the backup that the status does not know of. */
function listSearched(
  ports: VmPorts,
  backup: ComputeNodeBackup,
): (Pick<MarkedVolumeClaim, 'cluster' | 'clusterUid'> & { backups: ClusterBackups })[] {
  if (isComplete(backup) || backup.spec.repository !== undefined) return [];
  return ports.clusters
    .list()
    .flatMap(({ name, connection }) =>
      connection?.isFresh() ? { cluster: name, clusterUid: connection.uid ?? '', backups: connection.backups } : [],
    );
}

function listCachedVms(ports: VmPorts, backup: ComputeNodeBackup): readonly ComputeNode[] {
  if (isComplete(backup)) return backup.spec.repository === undefined ? listVmsOf(ports, backup.metadata) : [];
  return [ports.computeNodes.get({ namespace: backup.metadata.namespace, name: backup.spec.computeNode }) ?? []].flat();
}

async function listCurrentVms(ports: VmPorts, backup: ComputeNodeBackup): Promise<readonly ComputeNode[]> {
  const cached = listCachedVms(ports, backup);
  const name = backup.status?.transfer?.computeNode;
  if (name === undefined) return cached;
  const current = await findObject(ports.client, computeNodes, { namespace: backup.metadata.namespace, name });
  return [...cached.filter(({ metadata }) => metadata.name !== name), ...(current === undefined ? [] : [current])];
}

function observeVm({ clusters }: VmPorts, vm: ComputeNode): ObservedVm {
  if (!isPlaced(vm)) return { vm };
  const access = clusters.find(vm.status.placement);
  return { vm, instance: access.kind === 'connected' ? access.connection.provider.observeCached(vm) : undefined };
}

/** A completed backup follows its claim into a rebuilt cluster. Unlike a VM, it does no harm by existing twice. */
function findCluster({ clusters }: VmPorts, backup: ComputeNodeBackup): ClusterAccess | { kind: 'none' } {
  const { cluster, clusterUid, claimName = '' } = backup.status ?? {};
  if (cluster === undefined || clusterUid === undefined) return { kind: 'none' };
  const access = clusters.find({ cluster, clusterUid });
  if (backup.spec.repository !== undefined) return access;
  if (access.kind === 'connected')
    return access.connection.cache.storage.isKnown ? access : unobserved(backup, 'ClaimsUnknown', CLAIMS_UNKNOWN);
  if (access.kind === 'stale' || access.successorUid === undefined) return access;
  const successor = clusters.find({ cluster, clusterUid: access.successorUid });
  const claims = successor.kind === 'connected' ? successor.connection.backups.observeCached(backup).claims : [];
  if (isComplete(backup) && claims.includes(claimName)) return successor;
  return {
    ...access,
    message: `The name ${cluster} now refers to a different cluster, which does not have the backup`,
  };
}
