/** A disk that no VM holds. It stays until somebody deletes its ComputeDisk. */
import type { ComputeDisk, ComputeDiskSpec } from '../../../crds/compute/compute-disk.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import { nodeDirectory, OWNER_FILE } from '../pod/layout.ts';
import type { Disk } from './disk.ts';
import { NO_OWNER } from './mover.ts';

export type NodeState = ComputeDiskSpec['nodeState'];

export interface KeptDisk {
  disk: Disk;
  cluster: string;
  /** The namespace of its ComputeDisk. */
  listedIn: string;
  /** Its ComputeDisk, once that exists. Of several disks with one name, it belongs to the one that it shows. */
  listed?: ComputeDisk;
  /** The node that has the only copy: that of its directory, or of its claim's local volume. */
  node?: string;
  nodeState?: NodeState;
  isNodeShortOfSpace?: boolean;
  /** The pod that makes a drain of its node wait does not run. */
  lacksHold?: boolean;
  /** Why no VM can use it. */
  problem?: Problem;
  mover?: ComputeNode;
}

/** Undefined for a claim, whose `node` is only shown. */
export const directoryNodeOf = ({ spec }: ComputeDisk): string | undefined =>
  spec.claimName === undefined ? spec.node : undefined;

type Problem = { reason: 'UsedByPod' | 'Incomplete' | 'HandedOver' | 'NoOwner' | 'NamespaceGone'; message: string };

const TO_ERASE = 'To erase it, delete this ComputeDisk.';

/** `pod` is the `namespace/name` of one that still uses the disk. */
export function findProblem(
  { owner, remnant, diskId }: Disk,
  hasNamespace: boolean,
  pod?: string,
): Problem | undefined {
  const data = diskId && `${nodeDirectory(diskId)}/data`;
  if (pod !== undefined)
    return {
      reason: 'UsedByPod',
      message: `Pod ${pod} still uses the disk, but no ComputeNode holds it. Restore the ComputeNode with its status, or delete the pod to free the disk.`,
    };
  if (remnant === 'Incomplete')
    return {
      reason: remnant,
      message: `An unfinished move or restore left a part of a disk, which no VM can use. ${TO_ERASE}`,
    };
  if (remnant === 'HandedOver')
    return {
      reason: remnant,
      message: `A move handed this disk to another node, whose copy is newer if it is complete. To use this one, remove the ending .<ID>.yielded from the file in ${data} on its node. ${TO_ERASE}`,
    };
  if (owner === undefined || (owner.namespace === NO_OWNER.namespace && owner.name === NO_OWNER.name))
    return {
      reason: 'NoOwner',
      message: `No valid owner is recorded. An administrator assigns the disk by writing {"namespace":"NAMESPACE","name":"VM"} to ${data}/${OWNER_FILE} on its node, with mode 0644.`,
    };
  if (hasNamespace) return undefined;
  return {
    reason: 'NamespaceGone',
    message: `Namespace ${owner.namespace} is gone or terminating. Create it again to use the disk. ${TO_ERASE}`,
  };
}
