/** Erases a kept disk whose ComputeDisk has been deleted, and finds out what has become of it. */
import { quote } from '../../../core/audit/text.ts';
import {
  type Erasure,
  type ErasureProgress,
  type ErasureResult,
  toErasure,
} from '../../../core/compute-node/audit/erasure.ts';
import { indexHolders } from '../../../core/compute-node/disks/disk.ts';
import { canErase, hasDiskFinalizer, isErasing } from '../../../core/compute-node/disks/erasure.ts';
import type { KeptDisk } from '../../../core/compute-node/disks/kept-disk.ts';
import { USED_BY_LABEL } from '../../../core/compute-node/names.ts';
import { erasePodRef, renderErasePod } from '../../../core/compute-node/pod/cleanup-pod.ts';
import { isTerminating } from '../../../core/pods/predicates.ts';
import { canonicalJson } from '../../../core/util/canonical-json.ts';
import type { ComputeDisk } from '../../../crds/compute/compute-disk.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import { recordEvent } from '../../../kubernetes/event-recorder.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import { mergePatch } from '../../../kubernetes/patches.ts';
import { computeDisks, computeNodes, persistentVolumeClaims } from '../../../kubernetes/resource-types.ts';
import { currentAttempt } from '../../attempt.ts';
import type { ClusterConnection } from '../clusters/connection.ts';
import { ownPolicyOf } from '../clusters/storage.ts';
import { type DiskPorts, observeDisks } from '../kept-disks.ts';
import { startErasure } from '../qemu/erasure.ts';
import { deleteDiskClaim } from '../qemu/volumes.ts';
import { ignoreDeletedNamespace } from './deleted-namespace.ts';

const end = (outcome: ErasureResult['outcome'], message: string): ErasureProgress => ({ result: { outcome, message } });

export async function eraseKeptDisk(
  ports: DiskPorts,
  connection: ClusterConnection,
  erasure: Erasure,
  { hasBegun }: ErasureProgress,
): Promise<ErasureProgress> {
  const disks = observeDisks(ports)?.clusters.find((each) => each.connection.uid === connection.uid)?.disks;
  if (disks === undefined) return { next: 'observe' };
  // All that the audit says of the disk must be true.
  const kept = disks.filter(canErase).find((each) => canonicalJson(toErasure(each)) === canonicalJson(erasure));
  if (kept !== undefined) return await erase(ports, connection, kept);
  const { namespace, name, node } = erasure;
  const { cache } = connection;
  if (node !== undefined) {
    if (cache.describeNode(node).node === 'Missing') return end('Unknown', 'the node is gone');
    if (cache.runtimeOf(node) === undefined) return { next: 'observe' };
    if (isErasing(cache.pods.get(erasePodRef(name)))) return { next: 'erase', hasBegun: true };
  }
  const isThere = cache.storage
    .listDisks()
    .some((disk) => disk.name === name && ('node' in disk ? disk.node === node : disk.owner?.namespace === namespace));
  if (!isThere) return hasBegun ? end('Erased', 'the node no longer has it') : end('Unknown', 'it was already gone');
  if (hasBegun) return end('Unknown', 'the erasure began, but the node still has files of it');
  return end('NotErased', 'it is in use, or no deleted ComputeDisk asks for that now');
}

async function erase(
  ports: DiskPorts,
  { client, cache, uid = '' }: ClusterConnection,
  kept: KeptDisk,
): Promise<ErasureProgress> {
  const { disk } = kept;
  const { signal } = currentAttempt();
  const mayErase = async (): Promise<boolean> => {
    // A mover runs in the namespace of the ComputeDisk.
    for (const namespace of new Set([disk.owner?.namespace, kept.listedIn])) {
      const vms = await ports.client
        .list(computeNodes, { namespace })
        .catch(ignoreDeletedNamespace(ports.client, namespace));
      if (indexHolders(vms?.items ?? [])(uid, disk) !== undefined) return false;
    }
    return await isDeletedByName(ports.client, kept.listed!);
  };
  const report = (): void => reportErasure(ports, kept);
  if ('node' in disk) {
    const pod = renderErasePod(disk, cache.runtimeOf(disk.node)!);
    const hasBegun = await startErasure(client, { diskId: disk.diskId, pod, mayErase, report }, signal);
    return hasBegun ? { next: 'erase', hasBegun } : { next: 'wait' };
  }
  const ref = { namespace: disk.namespace, name: disk.claimName };
  // An abandoned VM has left its mark. A VM that takes the claim later sets its own, which fails the deletion.
  const unmark = mergePatch({}, { metadata: { labels: { [USED_BY_LABEL]: null } } });
  if (!(await mayErase())) return { next: 'wait' };
  const claim = await client.patch(persistentVolumeClaims, ref, unmark, { signal });
  const policy = ownPolicyOf(cache.storage.findVolumeOf(claim));
  report();
  await deleteDiskClaim(client, cache.storage, ref, { resourceVersion: claim.metadata.resourceVersion, signal });
  if (policy === undefined) return end('Unknown', 'the claim is deleted, and had no known volume');
  if (policy !== 'Retain')
    return end('Erased', `the claim is deleted, and its volume has the reclaim policy ${policy}`);
  return end(
    'NotErased',
    `the claim is deleted, but volume ${quote(claim.spec?.volumeName ?? '', 63)} retains the data`,
  );
}

/** Asks the API server, because a cache can be from before a restore of the cluster. */
async function isDeletedByName(client: KubernetesClient, { metadata }: ComputeDisk): Promise<boolean> {
  const live = await findObject(client, computeDisks, metadata);
  if (live === undefined || live.metadata.uid !== metadata.uid) return false;
  return isTerminating(live) && hasDiskFinalizer(live) && !(await isDeletedWithAll(client, live));
}

/**
 * Deleting a namespace or the CRD deletes every ComputeDisk, but names no disk. The API server refuses new objects in
 * both cases, so one dry run tells, without a cache and without permissions on CRDs.
 */
export async function isDeletedWithAll(client: KubernetesClient, { metadata, ...rest }: ComputeDisk): Promise<boolean> {
  const probe = { ...rest, metadata: { namespace: metadata.namespace, name: metadata.name } };
  try {
    await client.create(computeDisks, probe, { dryRun: true });
    // The object is gone, so somebody has removed its finalizer.
    return true;
  } catch (error) {
    if (isApiError(error, 'alreadyExists')) return false;
    if (isApiError(error) && (error.status === 403 || error.status === 405)) return true;
    throw error;
  }
}

/** Also logs, because events expire. */
function reportErasure({ log, recorder }: DiskPorts, { disk: { name, owner }, cluster, node, listed }: KeptDisk): void {
  const computeNode = owner && `${owner.namespace}/${owner.name}`;
  log.info({ cluster, node, disk: name, computeNode }, 'erasing a disk whose ComputeDisk was deleted');
  recordEvent(recorder, listed!, 'Erase', {
    type: 'Normal',
    reason: 'DiskErased',
    message: `Erasing the disk that VM ${computeNode ?? '(unknown)'} has left in cluster ${cluster}, because its ComputeDisk was deleted`,
  });
}
