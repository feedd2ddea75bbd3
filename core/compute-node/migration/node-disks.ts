/** The disks that exist only on a VM's node, and so would be lost if a drain is followed by the node's removal. */

import { hasNoDiskYet, isLocalTo, listDisksOf, pointsAtAnotherVmsDisk, rootDiskOf } from '../disks/disk.ts';
import { PROTECTED_LABEL } from '../names.ts';
import type { Instance, PlacedVm, Vm } from '../observation.ts';
import { isHalted } from '../restore/halted.ts';
import { activeMigration, hasMigrationBegun, keepsVolumeClaim } from './record.ts';

/** True if the VM is to be off, or its guest has stopped by itself. This holds without a pod too. */
export function isMeantToBeOff(vm: Vm, { agent }: Pick<Instance, 'agent'>): boolean {
  const { state, sequence } = vm.status.power;
  if (state === 'Stopped') return true;
  // A migration also stops guests.
  const isTransferring = hasMigrationBegun(vm);
  return agent?.sequence === sequence && !isTransferring ? agent.state === 'stopped' : isHalted(vm);
}

function isVolumeOnNode({ status }: PlacedVm, { claims }: Pick<Instance, 'claims'>, claimName: string): boolean {
  const claim = claims?.find(({ name }) => name === claimName);
  return claim !== undefined && isLocalTo(claim, status.placement.node);
}

/** A migration copies only the root disk with the files beside it, and not if that is in the user's own claim. */
export function hasNodeDiskToCopy(vm: PlacedVm, instance: Pick<Instance, 'claims' | 'pod'>): boolean {
  if (hasNoDiskYet(vm) || keepsVolumeClaim(vm)) return false;
  const { claimName } = rootDiskOf(vm, vm.status.placement);
  if (claimName === undefined) return true;
  if (instance.claims !== undefined) return isVolumeOnNode(vm, instance, claimName);
  // A controller that has not listed the claims yet must neither release the pod nor end a migration.
  return instance.pod?.metadata.labels?.[PROTECTED_LABEL] !== undefined || activeMigration(vm) !== undefined;
}

/** A sentence that names those disks. Undefined if there is none. */
export function describeNodeDisks(vm: PlacedVm, instance: Pick<Instance, 'claims'>): string | undefined {
  const [root, ...dataDisks] = listDisksOf(vm);
  const disks = root === undefined || hasNoDiskYet(vm) ? dataDisks : [root, ...dataDisks];
  const names = disks.flatMap(({ diskId, claimName }) => {
    if (claimName === undefined) return `root disk ${diskId}`;
    return isVolumeOnNode(vm, instance, claimName) ? `PersistentVolumeClaim ${claimName}` : [];
  });
  if (names.length === 0) return undefined;
  return `Apart from any backup, node ${vm.status.placement.node} has the only copy of ${[...new Set(names)].join(', ')}`;
}

export const hasNodeDisks = (vm: PlacedVm, instance: Pick<Instance, 'claims' | 'pod'>): boolean =>
  hasNodeDiskToCopy(vm, instance) || describeNodeDisks(vm, instance) !== undefined;

/** Whether a drain of the VM's node waits for the VM. */
export function holdsNode(vm: PlacedVm, instance: Pick<Instance, 'agent' | 'claims' | 'pod'>): boolean {
  if (pointsAtAnotherVmsDisk(vm)) return false;
  const { cause, phase, powerSequence = 0 } = vm.status.recovery ?? {};
  const isPodDue =
    cause === 'Rebuild' && (phase === 'Pending' || (vm.status.power.observedSequence ?? 0) < powerSequence);
  if ((isPodDue || instance.pod?.spec.nodeName !== undefined) && !isMeantToBeOff(vm, instance)) return true;
  return vm.spec.migration?.onCordon !== 'Stay' && hasNodeDisks(vm, instance);
}
