/**
 * Reserves a node and disks for a VM without a lock between replicas. The proposal is stored first, and confirmed only if it still
 * fits once the cache has every earlier write. Of two concurrent proposals the later one sees the earlier, so they cannot
 * both take the last space.
 */

import { randomInt, randomUUID } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { type Disk, ownerOf } from '../../core/compute-node/disks/disk.ts';
import { withKeptDisk } from '../../core/compute-node/disks/take-back.ts';
import { withNewTarget } from '../../core/compute-node/migration/reattach.ts';
import type { PlacedVm, Vm } from '../../core/compute-node/observation.ts';
import { withoutChange } from '../../core/compute-node/placement/change.ts';
import { place, stillFits } from '../../core/compute-node/placement/place.ts';
import type { PlacementInput } from '../../core/compute-node/placement/types.ts';
import { recordRoot } from '../../core/compute-node/rebuild/record.ts';
import type { Allocation } from '../../crds/compute/allocation.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { versionOf } from '../../kubernetes/object-identity.ts';
import { computeNodes } from '../../kubernetes/resource-types.ts';
import { StepError } from '../step-runner.ts';
import { findImageBackup } from './backup/vm-backups.ts';
import { readChangeInput, readPlacementInput } from './inventory.ts';
import type { VmPorts } from './ports.ts';
import { recordVmEvent, writeStatus } from './status.ts';

const CACHE_TIMEOUT_MS = 10_000;
/** Two proposals that saw each other are both withdrawn. The jitter keeps their retries apart. */
const MAX_JITTER_MS = 100;

/** Returns without a placement if a concurrent one took the space. @throws StepError if nothing fits. */
export async function reserve(ports: VmPorts, stored: Vm, restoreTo?: string, kept?: Disk): Promise<void> {
  const keptDisk = kept?.name;
  let placed = withoutChange(stored);
  const readInput = (): PlacementInput => ({
    ...readPlacementInput(ports, withKeptDisk(placed, kept)),
    restoreTo,
    keptDisk,
  });
  const startedAt = performance.now();
  let result = place(readInput());
  // The change may be what lets the VM migrate, such as less memory or the removal of a data disk.
  if ('reason' in result && placed !== stored) {
    placed = stored;
    result = place(readInput());
  }
  ports.onPlacement(performance.now() - startedAt);
  const proposedPlacement = 'allocation' in result ? result.allocation : undefined;
  const vm = await writeStatus(ports, stored, { ...stored.status, candidates: result.candidates, proposedPlacement });
  if ('reason' in result) throw new StepError(result);
  if (!(await confirm(ports, vm, result.allocation, readInput))) return;
  // A new ID per placement keeps the cleanup of an earlier one away from this disk. A VM that moves keeps its ID.
  const { instanceId = randomUUID(), state = 'Reserved', adoptedBy } = vm.status.placement ?? {};
  const placedAt = new Date(ports.nowMs()).toISOString();
  const placement = { ...result.allocation, instanceId, adoptedBy, state, owner: ownerOf(vm), placedAt };
  // With another UUID, cloud-init would replace the guest's host keys and run the user data again.
  const uuid = vm.spec.uuid ?? result.diskOwner?.uuid ?? vm.status.uuid;
  const mac = vm.spec.network.mac ?? result.diskOwner?.mac ?? vm.status.mac;
  const diskAliases = result.diskOwner?.aliases ?? vm.status.diskAliases;
  const { image, period, networkMode, addresses } = result.diskOwner ?? {};
  const diskOrigin =
    (result.diskOwner ?? keptDisk) === undefined ? vm.status.diskOrigin : { image, period, networkMode, addresses };
  // cloud-init gives no keys to a disk that has booted before, and the backup in the spec would overwrite it.
  const unused = kept && { sshKeys: undefined, restore: undefined };
  const migration = withNewTarget(vm, placement.node);
  const decided = vm.status.placement === undefined && {
    rootStorage: result.rootStorage,
    imageSizeGiB: findImageBackup(ports, vm)?.status?.sizeGiB ?? vm.status.imageSizeGiB,
  };
  const cleared = { proposedPlacement: undefined, nextPlacement: undefined };
  const ofDisk = { uuid, mac, diskAliases, diskOrigin, ...unused };
  const status = { ...vm.status, ...cleared, ...decided, ...ofDisk, placement, migration };
  await writeStatus(ports, vm, { ...status, root: recordRoot({ ...vm, status }) });
  recordVmEvent(ports, vm, 'Normal', {
    reason: 'Placed',
    message: `Placed on node ${placement.node} of cluster ${placement.cluster}${keptDisk ? `, on its kept disk ${keptDisk}` : ''}`,
  });
}

/** Reserves the allocation of a changed spec for the next start. */
export async function reserveChange(ports: VmPorts, stored: PlacedVm, allocation: Allocation): Promise<void> {
  const vm = await writeStatus(ports, stored, { ...stored.status, proposedPlacement: allocation });
  if (await confirm(ports, vm, allocation, () => readChangeInput(ports, vm, stored.status.placement)))
    await writeStatus(ports, vm, { ...vm.status, proposedPlacement: undefined, nextPlacement: allocation });
}

/** Withdraws the stored proposal, and returns false, unless it still fits and `isAllowed`. */
export async function confirm(
  ports: VmPorts,
  vm: Vm,
  proposal: Allocation,
  readInput: () => PlacementInput,
  isAllowed = (): boolean => true,
): Promise<boolean> {
  if ((await hasEarlierWrites(ports, vm)) && stillFits(readInput(), proposal) && isAllowed()) return true;
  await writeStatus(ports, vm, { ...vm.status, proposedPlacement: undefined });
  await delay(randomInt(MAX_JITTER_MS));
  return false;
}

/** Waits for the cache. Each listed namespace has a watch of its own, whose progress says nothing about the others. */
async function hasEarlierWrites(ports: VmPorts, vm: Vm): Promise<boolean> {
  const own = vm.metadata.namespace;
  const hasCaughtUp = async (namespace: string | undefined): Promise<boolean> => {
    const version = namespace === own ? versionOf(vm) : await readLatestWrite(ports, namespace);
    return version === 0n || ports.computeNodes.in(namespace).whenReached(version, { timeoutMs: CACHE_TIMEOUT_MS });
  };
  return (await Promise.all([...new Set([own, ...(ports.servedNamespaces ?? [])])].map(hasCaughtUp))).every(Boolean);
}

/** 0n if the namespace has no VM, or has lost its Role, so that nothing is placed for it. */
async function readLatestWrite({ client }: VmPorts, namespace: string | undefined): Promise<bigint> {
  try {
    const { items } = await client.list(computeNodes, { namespace });
    return items.map(versionOf).toSorted((a, b) => Number(b - a))[0] ?? 0n;
  } catch (error) {
    if (isApiError(error, 'forbidden')) return 0n;
    throw error;
  }
}
