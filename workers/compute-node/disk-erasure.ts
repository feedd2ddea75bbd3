/** The leader keeps a workflow running for each deleted ComputeDisk, and deletes the pods that have no more use. */
import { isDeletedWithAll } from '../../activities/compute-node/erasure/kept-disk.ts';
import type { ClusterDisks, DiskPorts } from '../../activities/compute-node/kept-disks.ts';
import { removeUnchanged } from '../../activities/compute-node/qemu/erasure.ts';
import { toErasure } from '../../core/compute-node/audit/erasure.ts';
import { SETTLE_MS } from '../../core/compute-node/disks/compute-disk-writes.ts';
import { keyOf } from '../../core/compute-node/disks/compute-disks.ts';
import { canErase, isErasePodSpent } from '../../core/compute-node/disks/erasure.ts';
import type { KeptDisk } from '../../core/compute-node/disks/kept-disk.ts';
import { DISK_FINALIZER } from '../../core/compute-node/names.ts';
import { setFinalizer } from '../../core/deletion/finalizer.ts';
import type { ComputeDisk } from '../../crds/compute/compute-disk.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { mergePatch } from '../../kubernetes/patches.ts';
import { computeDisks } from '../../kubernetes/resource-types.ts';
import type { Requeue } from '../reconcile-loop.ts';
import type { ErasureStarter } from './erasure-starter.ts';
import type { Work } from './planned-loop.ts';

export type ErasurePorts = DiskPorts & { erasures: ErasureStarter };

export function planErasures(ports: ErasurePorts, { cluster, connection, disks }: ClusterDisks): Work[] {
  const { cache, client } = connection;
  const isNodeGone = (node: string): boolean => cache.describeNode(node).node === 'Missing';
  const spent = cache.storage.listErasePods().filter((pod) => isErasePodSpent(pod, disks, isNodeGone, ports.nowMs()));
  return [
    ...disks.filter(canErase).map(
      (kept): Work => ({
        name: `erase/${kept.listed!.metadata.uid}`,
        settleMs: SETTLE_MS,
        run: () => start(ports, kept),
      }),
    ),
    ...spent.map((pod) => ({ name: `${cluster}/${keyOf(pod)}`, run: () => removeUnchanged(client, pod) })),
  ];
}

async function start({ client, erasures }: ErasurePorts, kept: KeptDisk): Promise<Requeue> {
  // This erases nothing, and so does not wait for Temporal.
  if (await isDeletedWithAll(client, kept.listed!)) return void (await removeDiskFinalizer(client, kept.listed!));
  return await erasures.start(toErasure(kept));
}

export const removeDiskFinalizer = (client: KubernetesClient, object: ComputeDisk): Promise<ComputeDisk> =>
  client.patch(computeDisks, object.metadata, mergePatch(object.metadata, setFinalizer(object, false, DISK_FINALIZER)));
