/** The leader erases the disks of deleted VMs when they expire, and cancels the expiry of those that a VM takes. */

import type { ClusterConnection } from '../../activities/compute-node/clusters/connection.ts';
import type { VmPorts } from '../../activities/compute-node/ports.ts';
import { removeUnchanged, startErasure } from '../../activities/compute-node/qemu/erasure.ts';
import { ensureCleanupPod } from '../../activities/compute-node/qemu/limit-ranges.ts';
import { SETTLE_MS } from '../../core/compute-node/disks/compute-disk-writes.ts';
import {
  type DiskUse,
  type EraseCause,
  type ExpiringDisk,
  type ExpiryTask,
  indexReplaced,
  indexUses,
  planExpiry,
} from '../../core/compute-node/disks/expiry.ts';
import { SYSTEM_NAMESPACE } from '../../core/compute-node/names.ts';
import { renderErasePod, renderRetainPod, repeatRetainPod } from '../../core/compute-node/pod/cleanup-pod.ts';
import { COMPUTE_API_VERSION, COMPUTE_DISK } from '../../crds/api.ts';
import type { ComputeDisk } from '../../crds/compute/compute-disk.ts';
import type { ComputeNode } from '../../crds/compute/compute-node.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { recordEvent } from '../../kubernetes/event-recorder.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { computeNodes, namespaces as namespaceType } from '../../kubernetes/resource-types.ts';
import type { StoreReader } from '../../kubernetes/store-reader.ts';
import { startLoop } from '../reconcile-loop.ts';

const INTERVAL_MS = 2_000;

export interface DiskExpiryPorts
  extends Pick<VmPorts, 'client' | 'log' | 'recorder' | 'nowMs' | 'computeNodes' | 'servedNamespaces'> {
  namespaces: StoreReader<KubernetesObject>;
  clusters: Pick<VmPorts['clusters'], 'list'>;
  /** Only to find the object of an event. */
  computeDisks: StoreReader<ComputeDisk>;
}

interface Work {
  cluster: string;
  connection: ClusterConnection;
  task: ExpiryTask;
}

const nameOf = ({ cluster, task }: Work): string =>
  `${cluster}/${task.verb}/${'disk' in task ? task.disk.diskId : task.pod.metadata.name}`;

/**
 * False if the controller does not watch the VMs of a disk's namespace, so that the disk would only seem unused. A disk
 * without an owner may be used in any. A listed namespace that is deleted takes its Role with it, and has no VMs.
 */
export function canSeeHolders(ports: DiskExpiryPorts, name: string | undefined): boolean {
  const { computeNodes: vms, namespaces, servedNamespaces: served } = ports;
  if (served === undefined) return vms.isFresh();
  if (name === undefined || !served.includes(name)) return false;
  return vms.in(name).isFresh() || (namespaces.isFresh() && namespaces.get({ name }) === undefined);
}

/** Returns the function that stops it. */
export function expireDisks(ports: DiskExpiryPorts): () => void {
  let planned = new Map<string, Work & { sinceMs: number }>();
  return startLoop({
    log: ports.log,
    failureMessage: 'failed to erase or retain the disk of a deleted VM',
    concurrency: 4,
    resyncMs: INTERVAL_MS,
    list() {
      const sinceMs = (work: Work): number => planned.get(nameOf(work))?.sinceMs ?? performance.now();
      planned = new Map(listWork(ports).map((work) => [nameOf(work), { ...work, sinceMs: sinceMs(work) }]));
      return [...planned.keys()].map((name) => ({ name }));
    },
    async reconcile({ name }, signal) {
      const work = planned.get(name);
      // A node's report may not show yet what the previous erasure has freed.
      if (work === undefined || (work.task.verb === 'erase' && performance.now() - work.sinceMs < SETTLE_MS)) return;
      await carryOut(ports, work, signal);
    },
  });
}

/** The ComputeDisk of a node-local disk. Any team can have one of this name, by giving it to a claim. */
export const findListed = (
  store: StoreReader<ComputeDisk>,
  { diskId: name, owner }: Pick<ExpiringDisk, 'diskId' | 'owner'>,
): ComputeDisk | undefined =>
  [owner?.namespace, SYSTEM_NAMESPACE]
    .map((namespace) => store.get({ namespace, name }))
    .find((object) => object?.spec.node !== undefined);

function listWork(ports: DiskExpiryPorts): Work[] {
  // Several ComputeClusters can refer to one cluster.
  const visited = new Set<string>();
  return ports.clusters.list().flatMap(({ name: cluster, connection }) => {
    const uid = connection?.uid;
    if (uid === undefined || !connection?.isFresh() || visited.has(uid)) return [];
    visited.add(uid);
    const { cache } = connection;
    const disks = cache.storage
      .listDisks()
      .filter(({ owner }) => canSeeHolders(ports, owner?.namespace))
      .flatMap((disk) => ('node' in disk && disk.expiresAt ? { ...disk, expiresAt: disk.expiresAt } : []));
    const vms = disks.length === 0 ? [] : ports.computeNodes.list();
    const tasks = planExpiry({
      disks,
      pods: cache.storage.listExpiryPods(),
      findUse: indexUses(vms, uid),
      isReplaced: indexReplaced(vms),
      isMounted: (disk) => cache.storage.listUsersOf(disk).length > 0,
      describeNode: (node) => ({ ...cache.describeNode(node), isShortOfSpace: cache.runtimeOf(node)?.isShortOfSpace }),
      nowMs: ports.nowMs(),
    });
    return tasks.map((task) => ({ cluster, connection, task }));
  });
}

async function carryOut(
  ports: DiskExpiryPorts,
  { cluster, connection, task }: Work,
  signal: AbortSignal,
): Promise<void> {
  const { client, cache, uid = '' } = connection;
  if ('pod' in task) {
    await removeUnchanged(client, task.pod);
    if (task.verb === 'recreatePod') await ensureCleanupPod(client, repeatRetainPod(task.pod));
    return;
  }
  const { disk } = task;
  const image = cache.runtimeOf(disk.node);
  if (image === undefined) return;
  const readUse = async (): Promise<DiskUse> =>
    indexUses(await readVms(ports.client, disk.owner?.namespace, signal), uid)(disk);
  if (task.verb === 'erase') {
    const isUnused = async (): Promise<boolean> => (await readUse()) === 'Unused';
    const report = (): void => reportErasure(ports, cluster, disk, task.cause);
    await startErasure(client, { diskId: disk.diskId, pod: renderErasePod(disk, image), isUnused, report }, signal);
  } else if ((await readUse()) === 'Taken' && (await ensureCleanupPod(client, renderRetainPod(disk, image)))) {
    ports.log.info({ cluster, node: disk.node, disk: disk.diskId }, 'a VM has taken the disk of a deleted VM');
  }
}

async function readVms(
  client: KubernetesClient,
  name: string | undefined,
  signal: AbortSignal,
): Promise<ComputeNode[]> {
  try {
    return (await client.list(computeNodes, { namespace: name, signal })).items;
  } catch (error) {
    if (!isApiError(error, 'forbidden') || name === undefined) throw error;
    if (await findObject(client, namespaceType, { name }, { signal })) throw error;
    return [];
  }
}

/** Also logs, because events expire. */
function reportErasure(ports: DiskExpiryPorts, cluster: string, disk: ExpiringDisk, cause: EraseCause): void {
  const { diskId, node, owner, expiresAt } = disk;
  const computeNode = owner && `${owner.namespace}/${owner.name}`;
  ports.log.info({ cluster, node, disk: diskId, computeNode, cause, expiresAt }, 'erasing the disk of a deleted VM');
  const listed = findListed(ports.computeDisks, disk);
  const metadata = listed?.metadata ?? { namespace: SYSTEM_NAMESPACE, name: diskId };
  const what = `Erasing the disk that VM ${computeNode ?? '(unknown)'} has left on node ${node} of cluster ${cluster}`;
  recordEvent(
    ports.recorder,
    { apiVersion: COMPUTE_API_VERSION, kind: COMPUTE_DISK.kind, metadata },
    'Erase',
    cause === 'Expired'
      ? { type: 'Normal', reason: 'DiskExpired', message: `${what}, because it expired at ${expiresAt}` }
      : { type: 'Warning', reason: 'DiskErasedEarly', message: `${what}, because the node is short of space` },
  );
}
