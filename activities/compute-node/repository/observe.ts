/** Observes a ComputeBackupRepository's pods, backups, schedules and VMs. */
import type {
  ObservedPod,
  RepositoryObservation,
  ResticNode,
} from '../../../core/compute-node/repository/observation.ts';
import type { ResticPod } from '../../../core/compute-node/restic/outcome.ts';
import { isNodeReady } from '../../../core/pods/predicates.ts';
import { listIfInstalled } from '../../../kubernetes/missing-crds.ts';
import {
  computeBackupSchedules,
  computeNodeBackups,
  computeNodes,
  type ObjectRef,
} from '../../../kubernetes/resource-types.ts';
import { listBackupsIn } from '../backup/indexes.ts';
import type { ClusterCache } from '../clusters/cache.ts';
import type { ClusterConnection } from '../clusters/connection.ts';
import type { VmPorts } from '../ports.ts';

/** The clusters that respond, by UID. Two ComputeClusters can refer to one cluster. */
export function indexConnections({ clusters }: VmPorts): Map<string, ClusterConnection> {
  const connections = new Map<string, ClusterConnection>();
  for (const access of clusters.listAccess()) {
    if (access.kind === 'connected' && !connections.has(access.connection.uid ?? ''))
      connections.set(access.connection.uid ?? '', access.connection);
  }
  return connections;
}

/** Enough to decide whether to reconcile. Undefined while a cache is not current. */
export function observeCached(ports: VmPorts, ref: ObjectRef): RepositoryObservation | undefined {
  const { namespace, name } = ref;
  const clusters = observeClusters(ports);
  if (clusters === undefined || !ports.backups.in(namespace).isSynced) return undefined;
  return {
    ...clusters,
    pods: listPodsCached(ports, ref),
    backups: listBackupsIn(ports, ref),
    schedules: ports.schedules
      .in(namespace)
      .list()
      .filter(({ spec }) => spec.repository === name),
    vms: ports.computeNodes.in(namespace).list(),
  };
}

/** Only the nodes come from a cache. The rest decides which data is removed, and whose turn it is. */
export async function observe(ports: VmPorts, ref: ObjectRef): Promise<RepositoryObservation | undefined> {
  const { client } = ports;
  const { namespace, name } = ref;
  const clusters = observeClusters(ports);
  if (clusters === undefined) return undefined;
  // The pods come first, so that the backups are at least as new as a listing.
  const pods = await listPods(ports, ref);
  const [backups, schedules, vms] = await Promise.all([
    client.list(computeNodeBackups, { namespace }),
    listIfInstalled(client, computeBackupSchedules, { namespace }),
    client.list(computeNodes, { namespace }),
  ]);
  return {
    ...clusters,
    pods,
    backups: backups.items.filter(({ spec }) => spec.repository === name),
    schedules: schedules.items.filter(({ spec }) => spec.repository === name),
    vms: vms.items,
  };
}

export const listPodsCached = (ports: VmPorts, ref: ObjectRef): ObservedPod[] =>
  [...indexConnections(ports).values()].flatMap((each) => locate(each, each.restic.listCached(ref)));

export async function listPods(ports: VmPorts, ref: ObjectRef): Promise<ObservedPod[]> {
  const connections = [...indexConnections(ports).values()];
  return (await Promise.all(connections.map(async (each) => locate(each, await each.restic.list(ref))))).flat();
}

const locate = ({ uid = '', cache }: ClusterConnection, pods: ResticPod[]): ObservedPod[] =>
  pods.map((each) => {
    const { nodeName } = each.pod.spec;
    return { ...each, clusterUid: uid, isFenced: nodeName !== undefined && cache.describeNode(nodeName).isFenced };
  });

/** Undefined while a cluster has neither synced nor been silent for long enough to count as unreachable. */
function observeClusters(
  ports: VmPorts,
): Pick<RepositoryObservation, 'clusters' | 'hasUnreachableCluster'> | undefined {
  const [local, ...members] = ports.clusters.listAccess();
  if (local?.kind !== 'connected' || members.some(({ kind }) => kind === 'stale')) return undefined;
  return {
    clusters: [...indexConnections(ports)]
      .map(([uid, { cache }]) => ({ uid, isLocal: uid === local.connection.uid, nodes: listNodes(cache) }))
      // All replicas must choose the same cluster.
      .sort((a, b) => a.uid.localeCompare(b.uid)),
    hasUnreachableCluster: members.some(({ kind }) => kind === 'unreachable'),
  };
}

const listNodes = (cache: ClusterCache): ResticNode[] =>
  cache.listVmNodes().flatMap((name) => {
    const [node, runtime] = [cache.nodes.get({ name }), cache.runtimeOf(name)];
    if (runtime === undefined || node === undefined || !isNodeReady(node) || node.spec?.unschedulable) return [];
    return { name, runtime, taints: node.spec?.taints ?? [] };
  });
