import {
  type BackupObjects,
  type BackupObservation,
  type ObservedVm,
  unobserved,
} from '../../../core/compute-node/backup/observation.ts';
import { isPlaced } from '../../../core/compute-node/observation.ts';
import { isComplete, isOpen } from '../../../core/restic/backup.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import { computeNodes } from '../../../kubernetes/resource-types.ts';
import type { ClusterConnection } from '../clusters/connection.ts';
import type { ClusterAccess } from '../clusters/registry.ts';
import type { VmPorts } from '../ports.ts';
import { createClaimStore } from './claim.ts';
import type { BackupStore } from './store.ts';
import { createRepositoryStore } from './upload.ts';

export interface ObservedBackup {
  observation: BackupObservation;
  /** Set if the backup has a cluster, and that responds. */
  connection?: ClusterConnection;
}

export function storeOf(ports: VmPorts, backup: ComputeNodeBackup): BackupStore {
  const { repository } = backup.spec;
  return repository === undefined ? createClaimStore(ports, backup) : createRepositoryStore(ports, backup, repository);
}

/** Enough to decide whether to reconcile. */
export function observeCached(ports: VmPorts, backup: ComputeNodeBackup): BackupObservation {
  const store = storeOf(ports, backup);
  const vms = listCachedVms(ports, backup).map((vm) => observeVm(ports, vm));
  const access = findCluster(ports, backup);
  if (access.kind !== 'connected') return { ...store.observeCached(), cluster: access, vms };
  const cluster = withCordon(access.connection, backup, store.observeObjectsCached(access.connection));
  return { ...store.observeCached(), cluster, vms };
}

/** Reads from the API server whatever would end a copy if a lagging cache did not have it yet. */
export async function observe(ports: VmPorts, backup: ComputeNodeBackup): Promise<ObservedBackup> {
  const store = storeOf(ports, backup);
  const destination = await store.observe();
  const vms = (await listCurrentVms(ports, backup)).map((vm) => observeVm(ports, vm));
  const access = findCluster(ports, backup);
  if (access.kind !== 'connected') return { observation: { ...destination, cluster: access, vms } };
  const { connection } = access;
  try {
    const cluster = withCordon(connection, backup, await store.observeObjects(connection));
    return { connection, observation: { ...destination, cluster, vms } };
  } catch (error) {
    if (!isApiError(error)) throw error;
    ports.log.warn({ cluster: backup.status?.cluster, problem: error.message }, "failed to read a backup's objects");
    const cluster = unobserved(backup, 'RequestFailed', `reading its pod and claim failed (${error.reason})`);
    return { observation: { ...destination, cluster, vms } };
  }
}

function withCordon({ cache }: ClusterConnection, backup: ComputeNodeBackup, objects: BackupObjects): BackupObjects {
  const node = objects.pod?.spec.nodeName ?? backup.status?.transfer?.node;
  return { ...objects, isNodeCordoned: node !== undefined && cache.describeNode(node).isCordoned };
}

function listCachedVms(ports: VmPorts, backup: ComputeNodeBackup): readonly ComputeNode[] {
  if (isComplete(backup)) return storeOf(ports, backup).listReaders();
  return [
    ports.computeNodes.get({ namespace: backup.metadata.namespace, name: backup.spec.computeNode ?? '' }) ?? [],
  ].flat();
}

async function listCurrentVms(ports: VmPorts, backup: ComputeNodeBackup): Promise<readonly ComputeNode[]> {
  const cached = listCachedVms(ports, backup);
  // A lagging cache would tie the backup to an earlier VM of the name, or take its VM for deleted.
  const name = isOpen(backup) ? backup.spec.computeNode : backup.status?.transfer?.computeNode;
  if (name === undefined) return cached;
  const current = await findObject(ports.client, computeNodes, { namespace: backup.metadata.namespace, name });
  return [...cached.filter(({ metadata }) => metadata.name !== name), ...(current === undefined ? [] : [current])];
}

function observeVm({ clusters }: VmPorts, vm: ComputeNode): ObservedVm {
  if (!isPlaced(vm)) return { vm };
  const access = clusters.find(vm.status.placement);
  return { vm, instance: access.kind === 'connected' ? access.connection.provider.observeCached(vm) : undefined };
}

function findCluster(ports: VmPorts, backup: ComputeNodeBackup): ClusterAccess | { kind: 'none' } {
  const { cluster, clusterUid } = backup.status ?? {};
  if (cluster === undefined || clusterUid === undefined) return { kind: 'none' };
  return storeOf(ports, backup).resolveCluster(ports.clusters.find({ cluster, clusterUid }));
}
