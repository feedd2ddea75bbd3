/**
 * A mover is a stopped ComputeNode that the leader creates on a kept disk, to migrate that disk off a cordoned node. It
 * never boots, and the leader deletes it afterwards.
 */
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import { shortHash } from '../../util/hash.ts';
import { MOVER_LABEL, MOVER_NAMESPACE_LABEL, SYSTEM_NAMESPACE } from '../names.ts';

/** The owner that a move records for a disk that had none. No tenant can use such a disk. */
export const NO_OWNER = { namespace: SYSTEM_NAMESPACE, name: 'no-owner' } as const;

export const moverName = (namespace: string | undefined, disk: string): string =>
  `move-disk-${shortHash(`${namespace}/${disk}`)}`;

/** A copy under another name or in another namespace is somebody's VM, and so is a mover that somebody has started. */
export const isMover = ({ metadata, spec: { root, powerState } }: ComputeNode): boolean =>
  metadata.labels?.[MOVER_LABEL] !== undefined &&
  metadata.name === moverName(metadata.namespace, root.disk ?? '') &&
  powerState === 'Stopped';

/** The name that is stored with the VM's root disk. A move does not change who used a disk last. */
export const ownerNameOf = (vm: ComputeNode): string =>
  (isMover(vm) && vm.metadata.labels?.[MOVER_LABEL]) || vm.metadata.name;

/** Only an administrator and Holdfast can create a ComputeNode in `SYSTEM_NAMESPACE`. */
export const isSystemMover = (vm: ComputeNode): boolean => vm.metadata.namespace === SYSTEM_NAMESPACE && isMover(vm);

/** The namespace whose disks the VM may open, and that is stored with its root disk. */
export const ownerNamespaceOf = (vm: ComputeNode): string =>
  (isSystemMover(vm) ? vm.metadata.labels?.[MOVER_NAMESPACE_LABEL] : undefined) ?? vm.metadata.namespace ?? '';
