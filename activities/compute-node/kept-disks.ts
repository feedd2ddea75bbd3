/** Finds the disks that no VM holds, in the caches of all clusters. */

import { keyOf } from '../../core/compute-node/disks/compute-disks.ts';
import { type Disk, type DiskRef, diskName, indexHolders, rootDiskOf } from '../../core/compute-node/disks/disk.ts';
import { directoryNodeOf, findProblem, type KeptDisk } from '../../core/compute-node/disks/kept-disk.ts';
import { isMover, NO_OWNER, ownerNamespaceOf } from '../../core/compute-node/disks/mover.ts';
import { recallDisk, toNodeState } from '../../core/compute-node/disks/node-loss.ts';
import { SYSTEM_NAMESPACE } from '../../core/compute-node/names.ts';
import { holdPodRef } from '../../core/compute-node/pod/hold-pods.ts';
import { userTolerations } from '../../core/compute-node/pod/vm-pod.ts';
import { isTerminating } from '../../core/pods/predicates.ts';
import type { ComputeCluster } from '../../crds/compute/compute-cluster.ts';
import type { ComputeDisk } from '../../crds/compute/compute-disk.ts';
import type { ComputeNode } from '../../crds/compute/compute-node.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import type { StoreReader } from '../../kubernetes/store-reader.ts';
import type { ClusterCache } from './clusters/cache.ts';
import type { ClusterConnection } from './clusters/connection.ts';
import type { VmPorts } from './ports.ts';

export interface DiskPorts
  extends Pick<
    VmPorts,
    'client' | 'log' | 'recorder' | 'nowMs' | 'computeNodes' | 'computeDisks' | 'servedNamespaces'
  > {
  clusters: Pick<VmPorts['clusters'], 'list'>;
  computeClusters: StoreReader<ComputeCluster>;
  namespaces: StoreReader<KubernetesObject>;
}

export type DiskReader = Omit<DiskPorts, 'client' | 'log' | 'recorder' | 'nowMs'>;

export interface ClusterDisks {
  cluster: string;
  connection: ClusterConnection;
  disks: KeptDisk[];
}

export interface DiskObservation {
  /** Those that respond. */
  clusters: ClusterDisks[];
  movers: ComputeNode[];
  /** True if the object's disk is unused, and its cluster or node cannot tell now whether it exists. */
  isUnobservable(object: ComputeDisk): boolean;
}

/**
 * False if the controller does not watch the VMs of a disk's namespace, so that the disk would only seem unused. A disk
 * without an owner may be used in any. A listed namespace that is deleted takes its Role with it, and has no VMs.
 */
export function canSeeHolders(ports: DiskReader, name: string | undefined): boolean {
  const { computeNodes: vms, namespaces, servedNamespaces: served } = ports;
  if (served === undefined) return vms.isFresh();
  if (name === undefined || !served.includes(name)) return false;
  return vms.in(name).isFresh() || (namespaces.isFresh() && namespaces.get({ name }) === undefined);
}

/** Undefined while a cache is behind. */
export function observeDisks(ports: DiskReader): DiskObservation | undefined {
  if (![ports.computeClusters, ports.computeDisks, ports.namespaces].every((store) => store.isFresh()))
    return undefined;
  const vms = ports.computeNodes.list();
  const movers = vms.filter(isMover);
  const findHolder = indexHolders(vms);
  // The disk that a mover has as its root disk is still kept. The other side of its migration is not.
  const isHeld = (uid: string, disk: DiskRef): boolean => {
    const holder = findHolder(uid, disk);
    return holder !== undefined && !(isMover(holder) && movedDiskOf(holder) === diskName(disk));
  };
  const all = ports.clusters.list().toSorted((a, b) => (a.name < b.name ? -1 : 1));
  // Several ComputeClusters can refer to one cluster.
  const visited = new Set<string>();
  const clusters = all.flatMap(({ name: cluster, connection }) => {
    const uid = connection?.uid;
    if (uid === undefined || !connection?.isFresh() || visited.has(uid)) return [];
    visited.add(uid);
    const disks = listDisks(ports, cluster, connection.cache, (disk) => isHeld(uid, disk), movers);
    return { cluster, connection, disks };
  });
  const isUnobservable = (object: ComputeDisk): boolean => {
    if (!canSeeHolders(ports, object.spec.lastUsedBy?.namespace)) return true;
    const cluster = all.find(({ name }) => name === object.spec.cluster);
    if (cluster === undefined) return false;
    const [uid, disk] = [cluster.connection?.uid ?? '', diskOf(object)];
    // A VM lists its disk just before it goes.
    if (isHeld(uid, disk)) return isTerminating(findHolder(uid, disk)!) && !isMover(findHolder(uid, disk)!);
    return !cluster.connection?.isFresh() || !canObserve(cluster.connection.cache, object);
  };
  return { clusters, movers, isUnobservable };
}

const movedDiskOf = (mover: ComputeNode): string | undefined =>
  mover.status?.placement === undefined ? mover.spec.root.disk : diskName(rootDiskOf(mover, mover.status.placement));

const diskOf = ({ metadata, spec: { claimName, lastUsedBy } }: ComputeDisk): DiskRef =>
  claimName === undefined ? { diskId: metadata.name } : { namespace: lastUsedBy?.namespace ?? '', claimName };

function listDisks(
  ports: DiskReader,
  cluster: string,
  cache: ClusterCache,
  isHeld: (disk: DiskRef) => boolean,
  movers: readonly ComputeNode[],
): KeptDisk[] {
  const { storage } = cache;
  const reported = storage.listDisks();
  const ids = new Set(reported.map(({ diskId }) => diskId));
  const recalled = ports.computeDisks
    .list()
    .filter((object) => object.spec.cluster === cluster && !ids.has(object.metadata.name) && !isHeld(diskOf(object)))
    .flatMap((object) => recallUnreported(cache, object) ?? []);
  // Only a disk with a ComputeDisk is reported as lost. It has none if its node died first, or its namespace went later.
  const ofDeadNodes = storage
    .listOfflineDisks()
    .filter(
      ({ node, name }) => cache.describeNode(node).node !== 'Ready' && !recalled.some(({ disk }) => disk.name === name),
    );
  const known = [...reported, ...ofDeadNodes]
    .filter((disk) => (disk.claimName === undefined || storage.claims.in(disk.namespace).isFresh()) && !isHeld(disk))
    .map((disk) => describe(ports, cluster, cache, disk, movers));
  const isHoldRunning = (node: string): boolean =>
    cache.pods.get(holdPodRef(node, 'hold'))?.status?.phase === 'Running';
  return [...known, ...recalled]
    .filter(({ disk }) => canSeeHolders(ports, disk.owner?.namespace))
    .map((kept) => ({ ...kept, lacksHold: kept.node !== undefined && !isHoldRunning(kept.node) }));
}

function describe(
  ports: DiskReader,
  cluster: string,
  cache: ClusterCache,
  disk: Disk,
  movers: readonly ComputeNode[],
): KeptDisk {
  const namespace = disk.owner && ports.namespaces.get({ name: disk.owner.namespace });
  const ownNamespace = namespace === undefined || isTerminating(namespace) ? undefined : namespace.metadata.name;
  const listedIn = ownNamespace ?? SYSTEM_NAMESPACE;
  const listed = ports.computeDisks.get({ namespace: listedIn, name: disk.name });
  const directoryNode = 'node' in disk ? disk.node : undefined;
  const node = 'node' in disk ? disk.node : cache.findNodeOfClaim(disk.namespace, disk.claimName);
  const mover = movers.find(
    (each) => ownerNamespaceOf(each) === (disk.owner ?? NO_OWNER).namespace && movedDiskOf(each) === disk.name,
  );
  const pod = mover ? undefined : cache.storage.listUsersOf(disk).map(keyOf).toSorted()[0];
  return {
    ...{ disk, cluster, listedIn, node, mover },
    listed: listed?.spec.cluster === cluster && directoryNodeOf(listed) === directoryNode ? listed : undefined,
    nodeState:
      node === undefined
        ? undefined
        : toNodeState(cache.describeNode(node, listReservingTolerations(ports, cache, node))),
    isNodeShortOfSpace: directoryNode !== undefined && cache.runtimeOf(directoryNode)?.isShortOfSpace,
    problem: findProblem(disk, ownNamespace !== undefined, pod),
  };
}

/** A kept disk has no tolerations. A NoExecute taint that any VM tolerates reserves the node, and so moves no such disk. */
export function listReservingTolerations({ computeNodes }: DiskReader, cache: ClusterCache, node: string): object[] {
  if (cache.describeNode(node, []).drainingTaints === undefined) return [];
  return computeNodes.list().flatMap((vm) => (isMover(vm) ? [] : userTolerations(vm)));
}

function recallUnreported(cache: ClusterCache, object: ComputeDisk): KeptDisk | undefined {
  const { node } = object.spec;
  if (node === undefined) return undefined;
  return recallDisk(object, toNodeState(cache.describeNode(node)), cache.runtimeOf(node) !== undefined);
}

/** The disks of a node that was removed from its cluster are lost with it. */
function canObserve(cache: ClusterCache, object: ComputeDisk): boolean {
  const [node, { state }] = [directoryNodeOf(object), object.spec];
  if (node === undefined) return cache.storage.claims.in(object.metadata.namespace).isFresh();
  return state === 'Lost' || cache.runtimeOf(node) !== undefined || cache.describeNode(node).node === 'Missing';
}
