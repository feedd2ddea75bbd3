/** Reads the backups of a VM that is being deleted. The cache may lack one that was created just before the deletion. */

import { isSystemMover } from '../../../core/compute-node/disks/mover.ts';
import { isTerminating } from '../../../core/pods/predicates.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import { listIfInstalled } from '../../../kubernetes/missing-crds.ts';
import { computeNodeBackups } from '../../../kubernetes/resource-types.ts';
import type { VmPorts } from '../ports.ts';
import { listBackupsOf } from './indexes.ts';

/** A cache that has reached `version` has every backup that precedes the deletion of one of these VMs. */
interface Fence {
  vmUids: Set<string | undefined>;
  version: bigint;
}

/** The latest of each namespace. Without it, every step of every deletion would list thousands of backups. */
const fencesByCache = new WeakMap<VmPorts['backups'], Map<string | undefined, Fence>>();

export async function readBackupsAtDeletion(ports: VmPorts, vm: ComputeNode): Promise<readonly ComputeNodeBackup[]> {
  // With a list of namespaces, Holdfast may not read the backups of that one.
  if (isSystemMover(vm)) return [];
  const { namespace, name, uid } = vm.metadata;
  const fences = fencesByCache.get(ports.backups) ?? new Map<string | undefined, Fence>();
  fencesByCache.set(ports.backups, fences);
  const fence = fences.get(namespace);
  if (fence?.vmUids.has(uid) && ports.backups.in(namespace).hasReached(fence.version))
    return listBackupsOf(ports, vm.metadata);
  const terminating = Map.groupBy(ports.computeNodes.list().filter(isTerminating), (each) => each.metadata.namespace);
  // A fence serves only deletions that are in progress, and its namespace may never have another.
  for (const other of fences.keys()) if (!terminating.has(other)) fences.delete(other);
  const deleted = terminating.get(namespace) ?? [];
  const { items: backups } = await listIfInstalled(ports.client, computeNodeBackups, { namespace });
  const versions = backups.map(({ metadata }) => BigInt(metadata.resourceVersion ?? 0));
  fences.set(namespace, {
    vmUids: new Set([uid, ...deleted.map(({ metadata }) => metadata.uid)]),
    version: versions.sort((a, b) => Number(b - a))[0] ?? 0n,
  });
  return backups.filter(({ spec }) => spec.computeNode === name);
}
