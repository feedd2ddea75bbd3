/** How a VM is run in one cluster. Every method is idempotent. */
import type { Cause, Instance, PlacedVm } from '../../core/compute-node/observation.ts';
import type { ComputeNode } from '../../crds/compute/compute-node.ts';
import type { Placement } from '../../crds/compute/compute-node-status.ts';

export interface VmProvider {
  /** Reads from the caches, which is enough to decide whether to reconcile. */
  observeCached(vm: ComputeNode, placement: Placement): Instance;
  observe(vm: ComputeNode, placement: Placement): Promise<Instance>;
  /** Creates the pod and what it needs. The VM stays off until `update`. */
  create(vm: PlacedVm, instance: Instance, readUserData: () => Promise<Buffer | undefined>): Promise<void>;
  /** Sends the power request and the mutable settings. */
  update(vm: PlacedVm, instance: Instance): Promise<void>;
  upgrade(instance: Instance): Promise<void>;
  /** Shuts the guest down and deletes the pod. The disk stays. */
  deletePod(vm: PlacedVm, instance: Instance): Promise<void>;
  /** Deletes everything else. The pod must be gone. @throws StepError until it has finished. */
  destroy(vm: PlacedVm, instance: Instance, options: { keepDisk: boolean }): Promise<void>;
}

/** A step cannot complete yet. The cause is written to the status, and the step is retried. */
export class StepError extends Error implements Cause {
  readonly reason: string;

  constructor({ reason, message }: Cause) {
    super(message);
    this.reason = reason;
  }
}
