/** How a VM is run in one cluster. Every method is idempotent. */

import type { Instance, PlacedVm, StoredVm } from '../../core/compute-node/observation.ts';
import type { ClusterStorage } from '../../core/compute-node/placement/types.ts';

/** Reads the Secrets that the spec refers to. */
export interface SecretReader {
  userData(): Promise<Buffer | undefined>;
  password(): Promise<string | undefined>;
}

export interface VmProvider {
  readonly storage: ClusterStorage;
  /** Reads from the caches, which is enough to decide whether to reconcile. */
  observeCached(vm: StoredVm): Instance;
  observe(vm: StoredVm): Promise<Instance>;
  /** Creates the pod and what it needs. The VM stays off until `update`. */
  create(vm: PlacedVm, instance: Instance, read: SecretReader): Promise<void>;
  /** Like `create`, with an empty disk like that of `source`, and its user data if it still has that. */
  createTarget(source: PlacedVm, target: PlacedVm, instance: Instance, read: SecretReader): Promise<void>;
  /** Sends the power request and the mutable settings. */
  update(vm: PlacedVm, instance: Instance): Promise<void>;
  upgrade(instance: Instance): Promise<void>;
  /** Restores the PodDisruptionBudget, and marks exactly the claims that the VM uses. */
  protect(vm: PlacedVm, instance: Instance): Promise<void>;
  expandClaim(vm: PlacedVm, instance: Instance): Promise<void>;
  /** Shuts the guest down and deletes the pod. The disk stays. */
  deletePod(vm: PlacedVm, instance: Instance, gracePeriodSeconds?: number): Promise<void>;
  /** False once `destroy` has begun to delete the root disk. */
  isRootDiskIntact(vm: PlacedVm): Promise<boolean>;
  /** Deletes everything else. The pod must be gone. @throws StepError until it has finished. */
  destroy(vm: PlacedVm, instance: Instance, options: DiskRelease): Promise<void>;
}

export interface DiskRelease {
  keepDisk: boolean;
  /** Removes the temporary files beside a node-local disk that is kept, if its node can do that now. */
  tidies?: boolean;
}

/** The reason of the StepError with which `destroy` waits for the node. */
export const DELETING_DISK = 'DeletingDisk';
