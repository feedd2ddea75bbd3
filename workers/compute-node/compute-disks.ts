/** The leader keeps a ComputeDisk for each disk that no ComputeNode holds. They are for users: no decision reads them. */

import type { ClusterCache } from '../../activities/compute-node/clusters/cache.ts';
import {
  type DiskWrite,
  hasSameSpec,
  planWrites,
  trackWanted,
  type Wanted,
} from '../../core/compute-node/disks/compute-disk-writes.ts';
import { describeDisks, keyOf, type UnusedDisk } from '../../core/compute-node/disks/compute-disks.ts';
import { type Disk, type DiskRef, indexHolders } from '../../core/compute-node/disks/disk.ts';
import { indexReplaced } from '../../core/compute-node/disks/expiry.ts';
import { dateLosses, findNodeEvent, recallDisk, toNodeState } from '../../core/compute-node/disks/node-loss.ts';
import { SYSTEM_NAMESPACE } from '../../core/compute-node/names.ts';
import { isTerminating } from '../../core/pods/predicates.ts';
import type { ComputeCluster } from '../../crds/compute/compute-cluster.ts';
import type { ComputeDisk } from '../../crds/compute/compute-disk.ts';

import type { KubernetesObject } from '../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { recordEvent } from '../../kubernetes/event-recorder.ts';
import { computeDisks, namespaces } from '../../kubernetes/resource-types.ts';
import type { StoreReader } from '../../kubernetes/store-reader.ts';
import type { FeatureContext } from '../feature.ts';
import { startLoop } from '../reconcile-loop.ts';
import { onLeader, type Task } from '../tasks.ts';
import { eraseDiscardedClaims } from './discarded-claims.ts';
import { canSeeHolders, type DiskExpiryPorts, expireDisks, findListed } from './disk-expiry.ts';

const INTERVAL_MS = 2_000;

export interface DiskSyncPorts extends DiskExpiryPorts {
  computeClusters: StoreReader<ComputeCluster>;
}

export function setUpComputeDisks(
  { caches }: FeatureContext,
  vmPorts: Omit<DiskSyncPorts, 'computeDisks' | 'namespaces'>,
): Task[] {
  const stores = {
    computeDisks: caches.watch(computeDisks, { alsoIn: SYSTEM_NAMESPACE }),
    namespaces: caches.watch(namespaces, { trim: trimNamespace }),
  };
  return [
    onLeader('disk-list', () => syncComputeDisks({ ...vmPorts, ...stores })),
    onLeader('disk-expiry', () => expireDisks({ ...vmPorts, ...stores })),
    onLeader('claim-erasure', () => eraseDiscardedClaims(vmPorts)),
  ];
}

function trimNamespace({
  metadata: { name, uid, resourceVersion, deletionTimestamp },
}: KubernetesObject): KubernetesObject {
  return { metadata: { name, uid, resourceVersion, deletionTimestamp } };
}

/** Returns the function that stops it. */
export function syncComputeDisks(ports: DiskSyncPorts): () => void {
  const stores = [ports.computeClusters, ports.computeDisks, ports.namespaces];
  let wanted: Wanted = new Map();
  let writes = new Map<string, DiskWrite>();
  const isActive = (name: string): boolean => {
    const namespace = ports.namespaces.get({ name });
    return namespace !== undefined && !isTerminating(namespace);
  };
  const plan = (nowMs: number): DiskWrite[] => {
    if (!stores.every((store) => store.isFresh())) {
      wanted = new Map();
      return [];
    }
    const existing = ports.computeDisks.list();
    const { disks, isUnobservable } = observeDisks(ports, existing);
    const findLostAt = (object: ComputeDisk): string | undefined =>
      ports.computeDisks.get(object.metadata)?.spec.lostAt ?? wanted.get(keyOf(object))?.object.spec.lostAt;
    wanted = trackWanted(wanted, dateLosses(describeDisks(disks, isActive), findLostAt, ports.nowMs()), nowMs);
    return planWrites({ wanted, existing, isUnobservable, nowMs });
  };
  return startLoop({
    log: ports.log,
    failureMessage: 'failed to write a ComputeDisk',
    concurrency: 1,
    resyncMs: INTERVAL_MS,
    list() {
      writes = new Map(plan(performance.now()).map((write) => [keyOf(write.object), write]));
      return [...writes.values()].map(({ object: { metadata } }) => ({
        namespace: metadata.namespace,
        name: metadata.name,
      }));
    },
    async reconcile(metadata, signal) {
      const write = writes.get(keyOf({ metadata }));
      if (write === undefined) return;
      const before = ports.computeDisks.get(metadata);
      const stored = await send(ports.client, write, signal);
      if (stored !== undefined && write.verb !== 'delete') reportNodeChange(ports, before, stored);
    },
  });
}

/** Also logs, because events expire. */
function reportNodeChange(
  { log, recorder, computeNodes }: DiskSyncPorts,
  before: ComputeDisk | undefined,
  stored: ComputeDisk,
): void {
  const event = findNodeEvent(before, stored, indexReplaced(computeNodes.list())(stored.spec.lastUsedBy));
  if (event === undefined) return;
  const { cluster, node, nodeState, lastUsedBy } = stored.spec;
  log.info({ computeDisk: keyOf(stored), lastUsedBy, cluster, node, nodeState }, "a disk's node is leaving or gone");
  recordEvent(recorder, stored, 'Reconcile', event);
}

async function send(
  client: KubernetesClient,
  { verb, object }: DiskWrite,
  signal: AbortSignal,
): Promise<ComputeDisk | undefined> {
  switch (verb) {
    case 'create':
      return await client.create(computeDisks, object, { signal });
    case 'update': {
      const operations = [{ op: 'replace', path: '/spec', value: object.spec }] as const;
      const stored = await client.patch(computeDisks, object.metadata, { kind: 'json', operations }, { signal });
      // A mutating webhook can change fields. As a success, the write would be repeated without backoff.
      if (!hasSameSpec(stored, object)) throw new Error('the API server stored a different spec');
      return stored;
    }
    case 'delete':
      return await client.delete(computeDisks, object.metadata, { uid: object.metadata.uid, signal });
  }
}

interface DiskObservation {
  disks: UnusedDisk[];
  /** True if the object's disk is unused, and its cluster or node cannot tell now whether it exists. */
  isUnobservable(object: ComputeDisk): boolean;
}

/** Finds the disks that no ComputeNode holds, in the caches of all clusters. */
function observeDisks(ports: DiskSyncPorts, existing: readonly ComputeDisk[]): DiskObservation {
  const clusters = ports.clusters.list();
  const findHolder = indexHolders(ports.computeNodes.list());
  // Several ComputeClusters can refer to one cluster.
  const visited = new Set<string>();
  const disks = clusters
    .toSorted((a, b) => (a.name < b.name ? -1 : 1))
    .flatMap(({ name, connection }) => {
      const uid = connection?.uid;
      if (uid === undefined || !connection?.isFresh() || visited.has(uid)) return [];
      visited.add(uid);
      const { cache } = connection;
      const { storage } = cache;
      const known = storage.listDisks();
      const ids = new Set(known.map(({ diskId }) => diskId));
      const recalled = existing
        .filter(
          (object) =>
            object.spec.cluster === name && !ids.has(object.metadata.name) && !findHolder(uid, diskOf(object)),
        )
        .flatMap((object) => recallUnreported(cache, object) ?? []);
      const reported = [...known, ...listUnlistedOfDeadNodes(cache, ports.computeDisks)]
        .filter(
          (disk) =>
            (disk.claimName === undefined || storage.claims.in(disk.namespace).isFresh()) && !findHolder(uid, disk),
        )
        .map((disk) => ({
          disk,
          cluster: name,
          pod: storage.listUsersOf(disk).map(keyOf).toSorted()[0],
          nodeState: 'node' in disk ? toNodeState(cache.describeNode(disk.node)) : undefined,
        }));
      return [...reported, ...recalled].filter(({ disk }) => canSeeHolders(ports, disk.owner?.namespace));
    });
  const isUnobservable = (object: ComputeDisk): boolean => {
    if (!canSeeHolders(ports, object.spec.lastUsedBy?.namespace)) return true;
    const cluster = clusters.find(({ name }) => name === object.spec.cluster);
    if (cluster === undefined || findHolder(cluster.connection?.uid ?? '', diskOf(object))) return false;
    return !cluster.connection?.isFresh() || !canObserve(cluster.connection.cache, object);
  };
  return { disks, isUnobservable };
}

const diskOf = ({ metadata, spec: { claimName, lastUsedBy } }: ComputeDisk): DiskRef =>
  claimName === undefined ? { diskId: metadata.name } : { namespace: lastUsedBy?.namespace ?? '', claimName };

/** Only a disk with a ComputeDisk is reported as lost. It has none if its node died first, or its namespace went later. */
function listUnlistedOfDeadNodes(cache: ClusterCache, listed: StoreReader<ComputeDisk>): Disk[] {
  return cache.storage
    .listOfflineDisks()
    .filter((disk) => !findListed(listed, disk) && cache.describeNode(disk.node).node !== 'Ready');
}

function recallUnreported(cache: ClusterCache, object: ComputeDisk): UnusedDisk | undefined {
  const { node } = object.spec;
  if (node === undefined) return undefined;
  return recallDisk(object, toNodeState(cache.describeNode(node)), cache.runtimeOf(node) !== undefined);
}

/** The disks of a node that was removed from its cluster are lost with it. */
function canObserve(cache: ClusterCache, { spec: { node, state, lastUsedBy } }: ComputeDisk): boolean {
  if (node === undefined) return cache.storage.claims.in(lastUsedBy?.namespace).isFresh();
  return state === 'Lost' || cache.runtimeOf(node) !== undefined || cache.describeNode(node).node === 'Missing';
}
