/**
 * The two settings that have no default in the schema. They are decided when a VM is placed, and stored in its status, so
 * that no later apply of its manifest changes them. A placement without `rootStorage` is from 0.9 or earlier.
 */
import type { Allocation } from '../../crds/compute/allocation.ts';
import type { ComputeNode } from '../../crds/compute/compute-node.ts';
import type { RootStorage } from '../../crds/compute/disks.ts';
import type { NetworkMode } from '../../crds/compute/machine.ts';

export function networkModeOf({ spec: { network }, status }: ComputeNode): NetworkMode {
  if (network.mode !== undefined) return network.mode;
  if (status?.placement !== undefined) return status.placement.machine?.networkMode ?? 'Bridge';
  // Both fields are for a guest that must have its pod's address.
  return network.addressing === 'Static' || network.podAnnotations !== undefined ? 'Bridge' : 'Nat';
}

/** Of a placed VM. `rootDiskOf` also knows the existing disks that a VM can take. */
export const rootStorageOf = ({ spec, status }: ComputeNode): RootStorage =>
  status?.rootStorage ?? spec.root.storage ?? 'NodeLocal';

export const DEFAULT_STORAGE = 'a claim if the cluster has a default StorageClass';

/** Undefined if the spec leaves the choice to the cluster. */
export const requestedStorageOf = ({ spec: { root } }: ComputeNode): RootStorage | undefined =>
  root.storage ?? (root.storageClassName === undefined ? undefined : 'PersistentVolumeClaim');

/** For a VM that has no placement. Undefined if that depends on StorageClasses that are not known. */
export function chooseRootStorage(
  vm: ComputeNode,
  existing: Pick<Allocation, 'diskId' | 'claimName'>,
  hasDefaultClass: boolean | undefined,
): RootStorage | undefined {
  if (existing.diskId !== undefined) return 'NodeLocal';
  if (existing.claimName !== undefined) return 'PersistentVolumeClaim';
  if (hasDefaultClass === undefined) return requestedStorageOf(vm);
  return requestedStorageOf(vm) ?? (hasDefaultClass ? 'PersistentVolumeClaim' : 'NodeLocal');
}
