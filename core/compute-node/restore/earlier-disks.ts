/** The disks that a restore in place has taken from a VM, as `status.recovery.earlier` records them. */
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { EarlierDisks } from '../../../crds/compute/recovery.ts';
import { listDisksOf } from '../disks/disk.ts';
import type { StoredVm } from '../observation.ts';
import { isFilling } from '../rebuild/source.ts';

/** The backup in a claim that a restore in place has yet to copy. As for a new VM, only a boot shows that it has arrived. */
export const pendingRootCopy = ({ status }: ComputeNode): string | undefined =>
  status?.bootCount === status?.recovery?.earlierBoots && !status?.root?.current.isImporting
    ? status?.recovery?.rootCopy?.backup
    : undefined;

/** While the VM holds them, no other VM can take them, and their claims cannot be deleted. */
export const reservedEarlierDisks = ({ status }: ComputeNode): EarlierDisks | undefined =>
  status?.recovery?.earlier?.isReleased ? undefined : status?.recovery?.earlier;

/** Undefined if there is no restore to undo. */
export const undoableDisks = ({ status }: ComputeNode): EarlierDisks | undefined =>
  status?.recovery?.earlier?.replacedBy === undefined ? undefined : status.recovery.earlier;

/** The VM with only those disks, in the form that the code for a VM's own disks takes. */
export const onEarlierDisks = <T extends ComputeNode>(vm: T, { placement }: EarlierDisks): T & StoredVm => ({
  ...vm,
  status: { ...vm.status, placement, nextPlacement: undefined, recovery: undefined },
});

export const describeEarlierDisks = (vm: ComputeNode, earlier: EarlierDisks): string =>
  listDisksOf(onEarlierDisks(vm, earlier))
    .map(({ diskId, claimName }) =>
      diskId === undefined
        ? `PersistentVolumeClaim ${claimName}`
        : `root disk ${diskId} on node ${earlier.placement.node}`,
    )
    .join(', ');

export const formatUndoCommand = ({ metadata }: ComputeNode): string =>
  `holdfast vm undo-restore ${metadata.name} -n ${metadata.namespace}`;

export function adviseUndo(vm: ComputeNode): string {
  const target = `${vm.metadata.name} -n ${vm.metadata.namespace}`;
  if (!isFilling(vm))
    return `To give up the restore, and return to the disks that the VM had, run ${formatUndoCommand(vm)}`;
  // An abort can be repeated, so it never undoes an abort.
  return vm.status?.root?.abortedId === undefined
    ? `To give up the rebuild, run holdfast vm abort ${target}`
    : `To give up the abort, and return to the disk that the VM had, run holdfast vm retry ${target}, and restart the VM`;
}
