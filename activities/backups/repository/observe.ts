/** Observes a ComputeBackupRepository's pods, backups, schedules and VMs. */
import type { ObservedPod, RepositoryObservation } from '../../../core/backups/repository/observation.ts';
import { lockOf } from '../../../core/restic/claim-lock.ts';
import { listIfInstalled } from '../../../kubernetes/missing-crds.ts';
import {
  computeBackupSchedules,
  computeNodeBackups,
  computeNodes,
  type ObjectRef,
} from '../../../kubernetes/resource-types.ts';
import { listBackupsIn, listLocks } from '../indexes.ts';
import type { BackupPorts, ResticCluster } from '../ports.ts';

export const listClusters = ({ vms, local }: BackupPorts): ResticCluster[] => vms?.listClusters().clusters ?? [local];

export const findCluster = (ports: BackupPorts, uid: string | undefined): ResticCluster | undefined =>
  listClusters(ports).find((cluster) => cluster.uid === uid);

/** Enough to decide whether to reconcile. Undefined while a cache is not current. */
export function observeCached(ports: BackupPorts, ref: ObjectRef): RepositoryObservation | undefined {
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
    restores: listLocks(ports.backups, namespace),
    vms: ports.vms?.computeNodes.in(namespace).list() ?? [],
  };
}

/** Only the nodes come from a cache. The rest decides which data is removed, and whose turn it is. */
export async function observe(ports: BackupPorts, ref: ObjectRef): Promise<RepositoryObservation | undefined> {
  const { client } = ports;
  const { namespace, name } = ref;
  const clusters = observeClusters(ports);
  if (clusters === undefined) return undefined;
  // The pods come first, so that the backups are at least as new as a listing.
  const pods = await listPods(ports, ref);
  const [backups, schedules, vms] = await Promise.all([
    client.list(computeNodeBackups, { namespace }),
    listIfInstalled(client, computeBackupSchedules, { namespace }),
    ports.vms && client.list(computeNodes, { namespace }),
  ]);
  return {
    ...clusters,
    pods,
    backups: backups.items.filter(({ spec }) => spec.repository === name),
    schedules: schedules.items.filter(({ spec }) => spec.repository === name),
    restores: backups.items.filter(lockOf),
    vms: vms?.items ?? [],
  };
}

export const listPodsCached = (ports: BackupPorts, ref: ObjectRef): ObservedPod[] =>
  listClusters(ports).flatMap(({ uid, pods }) => pods.listCached(ref).map((each) => ({ ...each, clusterUid: uid })));

export async function listPods(ports: BackupPorts, ref: ObjectRef): Promise<ObservedPod[]> {
  const list = async ({ uid, pods }: ResticCluster) =>
    (await pods.list(ref)).map((each) => ({ ...each, clusterUid: uid }));
  return (await Promise.all(listClusters(ports).map(list))).flat();
}

function observeClusters(
  ports: BackupPorts,
): Pick<RepositoryObservation, 'clusters' | 'hasUnreachableCluster' | 'image'> | undefined {
  const { clusters = [ports.local], hasUnreachableCluster = false, isKnown = true } = ports.vms?.listClusters() ?? {};
  if (!isKnown) return undefined;
  return {
    clusters: clusters.map(({ uid, isLocal, listNodes }) => ({ uid, isLocal, nodes: listNodes() })),
    hasUnreachableCluster,
    image: ports.image,
  };
}
