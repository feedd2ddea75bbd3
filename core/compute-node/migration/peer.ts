/** The other side of a migration, in the form that the code for a VM's own pod and disk takes. */

import type { Allocation, Placement } from '../../../crds/compute/allocation.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { Cause } from '../../cause.ts';
import { isActive } from '../../pods/predicates.ts';
import { listInClaims } from '../disks/data-disk-kinds.ts';
import { ownerOf } from '../disks/disk.ts';
import { listSharedDisks } from '../disks/sharing.ts';
import { instanceName, OUT_OF_SERVICE_TAINT, RECEIVER_ANNOTATION } from '../names.ts';
import type { Instance, StoredVm } from '../observation.ts';
import type { TransferReport } from '../transfer.ts';
import { activeMigration, type Reports } from './record.ts';

/**
 * Only one pod can have a VM's fixed address, and only a live migration hands claims from one qemu to the other. Any
 * other target of such a VM only receives the files, and is replaced by a full pod once the source pod is gone.
 */
export const needsReceiver = ({ spec, status }: ComputeNode, { machine }: Allocation): boolean =>
  (listInClaims(machine).length > 0 && status?.migration?.mode !== 'Live') || spec.network.podAnnotations !== undefined;

export const isReceiver = (pod: Pod | undefined): boolean =>
  pod?.metadata.annotations?.[RECEIVER_ANNOTATION] === 'true';

/** True between the commit and the full pod that replaces a receiver. */
export function isReplacingReceiver(vm: ComputeNode): boolean {
  const placement = vm.status?.placement;
  return activeMigration(vm)?.phase === 'Accepted' && placement !== undefined && needsReceiver(vm, placement);
}

export const isAlive = (pod: Pod | undefined): boolean => pod !== undefined && isActive(pod);

/** Exchanges `status.placement` and `status.migration.peer`. Undefined if there is no peer. */
export function swapSides<T extends StoredVm>(vm: T): T | undefined {
  const { placement, migration } = vm.status;
  if (migration?.peer === undefined) return undefined;
  const swapped = { placement: migration.peer, migration: { ...migration, peer: placement } };
  // A pending change is reserved on one node only.
  return { ...vm, status: { ...vm.status, ...swapped, nextPlacement: undefined, refusedChange: undefined } };
}

export const isTarget = ({ status }: StoredVm): boolean =>
  status.placement.instanceId === status.migration?.targetInstanceId;

/** The VM as the peer's pod has it. */
export function asPeer<T extends StoredVm>(vm: T): T | undefined {
  const peer = swapSides(vm);
  if (peer === undefined || !isTarget(peer) || !needsReceiver(peer, peer.status.placement)) return peer;
  const { spec, status } = peer;
  // A receiver opens no data disk. It mounts those that it can, so that a node that cannot is found out before the commit.
  const dataDisks = listSharedDisks(status.placement);
  const machine = status.placement.machine && { ...status.placement.machine, dataDisks };
  return {
    ...peer,
    spec: { ...spec, network: { ...spec.network, podAnnotations: { [RECEIVER_ANNOTATION]: 'true' } } },
    status: { ...status, placement: { ...status.placement, machine } },
  };
}

/** The observation that goes with `asPeer`. */
export const peerInstance = (instance: Instance): Instance | undefined =>
  instance.peer && { ...instance.peer, peer: { ...instance, peer: undefined } };

/** Only its kubelet can confirm that the peer's qemu is gone, unless an administrator has fenced the node. */
export function explainStuckPeer({ status }: ComputeNode, { peer }: Instance): Cause | undefined {
  if (peer?.node !== 'NotReady' || peer.isFenced) return undefined;
  return {
    reason: 'NodeUnreachable',
    message: `The migration cannot end while node ${status?.migration?.peer?.node} is not ready. If it is powered off, give it the taint ${OUT_OF_SERVICE_TAINT}`,
  };
}

/** What the agent of `instance` says about the current migration. */
export function reportOf({ status }: ComputeNode, instance?: Pick<Instance, 'agent'>): TransferReport | undefined {
  const report = instance?.agent?.transfer;
  return report?.id === status?.migration?.targetInstanceId ? report : undefined;
}

export const reportsOf = (vm: ComputeNode, source: Instance): Reports => ({
  source: reportOf(vm, source),
  target: reportOf(vm, source.peer),
});

/** The target gets a new disk of the same kind as the source's, under a new name that no earlier cleanup can hit. */
export function toTargetPlacement(
  vm: StoredVm,
  allocation: Allocation,
  { instanceId, placedAt }: Pick<Placement, 'instanceId' | 'placedAt'>,
): Placement {
  const source = vm.status.placement;
  return {
    ...allocation,
    diskId: source.diskId && instanceId,
    claimName: source.claimName && instanceName(vm.metadata.name, instanceId),
    instanceId,
    owner: ownerOf(vm),
    state: 'Reserved',
    placedAt,
  };
}
