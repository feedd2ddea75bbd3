/**
 * A mover is a stopped ComputeNode that the leader creates on a kept disk, to migrate that disk off a cordoned node. It
 * never boots, and the leader deletes it afterwards.
 */
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import { shortHash } from '../../util/hash.ts';
import { MOVER_LABEL, MOVER_NAMESPACE_LABEL, SYSTEM_NAMESPACE } from '../names.ts';

/** The owner that a move records for a disk that had none. No tenant can use such a disk. */
export const NO_OWNER = { namespace: SYSTEM_NAMESPACE, name: 'no-owner' } as const;

const MAX_OWNER_LENGTH = 24;
/** In place of the owner, in the names of the movers that 0.9 has created. */
const OLD_OWNER = 'disk';

/** A moved claim is named after its mover, so this names the VM that owns the disk. */
export const moverName = (namespace: string | undefined, disk: string, owner: string): string =>
  `move-${owner.slice(0, MAX_OWNER_LENGTH).replace(/[-.]+$/, '')}-${shortHash(`${namespace}/${disk}`)}`;

/** A copy under another name or in another namespace is somebody's VM, and so is a mover that somebody has started. */
export function isMover({ metadata: { namespace, name, labels }, spec }: ComputeNode): boolean {
  const owner = labels?.[MOVER_LABEL];
  if (owner === undefined || spec.powerState !== 'Stopped') return false;
  return [owner, OLD_OWNER].some((each) => name === moverName(namespace, spec.root.disk ?? '', each));
}

/** The name that is stored with the VM's root disk. A move does not change who used a disk last. */
export const ownerNameOf = (vm: ComputeNode): string =>
  (isMover(vm) && vm.metadata.labels?.[MOVER_LABEL]) || vm.metadata.name;

/** Only an administrator and Holdfast can create a ComputeNode in `SYSTEM_NAMESPACE`. */
export const isSystemMover = (vm: ComputeNode): boolean => vm.metadata.namespace === SYSTEM_NAMESPACE && isMover(vm);

/** The namespace whose disks the VM may open, and that is stored with its root disk. */
export const ownerNamespaceOf = (vm: ComputeNode): string =>
  (isSystemMover(vm) ? vm.metadata.labels?.[MOVER_NAMESPACE_LABEL] : undefined) ?? vm.metadata.namespace ?? '';
