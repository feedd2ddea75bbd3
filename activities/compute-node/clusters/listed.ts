/** Fills the controller's caches once, from lists, for a program that only looks. */
import { INSTANCE_LABEL } from '../../../core/compute-node/names.ts';
import type { PlacementPolicy } from '../../../core/compute-node/placement/types.ts';
import type { ComputeCluster } from '../../../crds/compute/compute-cluster.ts';
import type { ComputeDisk } from '../../../crds/compute/compute-disk.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import type { DisruptionBudget } from '../../../crds/gateway.ts';
import type { KubernetesObject } from '../../../crds/kubernetes.ts';
import type { KubernetesClient, Selection } from '../../../kubernetes/client.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import { listIfInstalled } from '../../../kubernetes/missing-crds.ts';
import * as types from '../../../kubernetes/resource-types.ts';
import { ObjectStore } from '../../../kubernetes/store.ts';
import type { PlacementPorts } from '../inventory.ts';
import type { DiskReader } from '../kept-disks.ts';
import { ClusterConnection } from './connection.ts';
import { LOCAL_CLUSTER } from './registry.ts';

export interface ListOptions {
  policy: PlacementPolicy;
  servedNamespaces: readonly string[] | undefined;
  /** For a user who may not list the VMs of all namespaces. */
  userNamespace: string;
}

export interface ListedCluster {
  ports: PlacementPorts & DiskReader;
  /** To the cluster of `client`. Member clusters are not read. */
  connection: ClusterConnection;
  /** The kinds that the user may not list everywhere. */
  forbidden: string[];
  hasMembers: boolean;
}

/** Undefined if there is no VM or kept disk, unless `isNeeded`. @throws ApiError */
export async function listCluster(
  client: KubernetesClient,
  { policy, servedNamespaces, userNamespace }: ListOptions,
  isNeeded: boolean,
): Promise<ListedCluster | undefined> {
  const forbidden: string[] = [];
  const fill = async <T extends KubernetesObject>(
    type: types.ResourceType<T>,
    store: ObjectStore<T>,
    selection: Selection = {},
  ): Promise<boolean> => {
    try {
      const { items } = await listIfInstalled(client, type, { ...selection, mapItem: (each) => store.stage(each) });
      store.replace(items, '1');
      store.health.markConnected();
      // A snapshot does not go stale.
      store.health.recordContact(Number.POSITIVE_INFINITY);
      return true;
    } catch (error) {
      if (!isApiError(error, 'forbidden')) throw error;
      if (!forbidden.includes(type.plural)) forbidden.push(type.plural);
      return false;
    }
  };
  const [computeNodes, computeDisks] = [new ObjectStore<ComputeNode>(), new ObjectStore<ComputeDisk>()];
  const [computeClusters, namespaces] = [new ObjectStore<ComputeCluster>(), new ObjectStore()];
  if (!(await fill(types.computeNodes, computeNodes)))
    await fill(types.computeNodes, computeNodes, { namespace: userNamespace });
  await fill(types.computeDisks, computeDisks);
  if (!isNeeded && computeNodes.size + computeDisks.size + forbidden.length === 0) return undefined;
  const connection = new ClusterConnection(client, { served: servedNamespaces, isWatched: false });
  const { cache } = connection;
  await Promise.all([
    fill(types.computeClusters, computeClusters),
    fill(types.namespaces, namespaces),
    fill(types.nodes, cache.nodes),
    fill(types.pods, cache.pods),
    fill(types.persistentVolumeClaims, cache.storage.claims),
    fill(types.persistentVolumes, cache.storage.volumes),
    fill(types.storageClasses, cache.storage.classes),
    fill(types.podDisruptionBudgets as types.ResourceType<DisruptionBudget>, cache.userBudgets, {
      labelSelector: `!${INSTANCE_LABEL}`,
    }),
  ]);
  connection.uid = namespaces.get({ name: 'kube-system' })?.metadata.uid;
  const [own] = computeClusters.list().filter(({ spec }) => spec.kubeconfigSecretRef === undefined);
  const { name = LOCAL_CLUSTER, labels = {} } = own?.metadata ?? {};
  const entry = { cordoned: false, weight: 0, ...own?.spec, name, labels, connection };
  const stores = { computeNodes, computeDisks, computeClusters, namespaces };
  const backups = new ObjectStore<ComputeNodeBackup>();
  return {
    ports: { ...stores, backups, servedNamespaces, config: { policy }, clusters: { list: () => [entry] } },
    connection,
    forbidden: forbidden.sort(),
    hasMembers: computeClusters.list().some(({ spec }) => spec.kubeconfigSecretRef !== undefined),
  };
}
