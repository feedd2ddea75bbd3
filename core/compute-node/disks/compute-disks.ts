/** Decides which ComputeDisks should exist, and what they say. */
import { COMPUTE_API_VERSION, COMPUTE_DISK } from '../../../crds/api.ts';
import type { ComputeDisk, ComputeDiskSpec } from '../../../crds/compute/compute-disk.ts';
import type { KubernetesObject } from '../../../crds/kubernetes.ts';
import { SYSTEM_NAMESPACE } from '../names.ts';
import { nodeDirectory, OWNER_FILE } from '../pod/layout.ts';
import type { Disk } from './disk.ts';

/** A disk that no ComputeNode holds. */
export interface UnusedDisk {
  disk: Disk;
  cluster: string;
  /** `namespace/name` of a pod that still uses it. */
  pod?: string;
  nodeState?: NodeState;
  /** The namespace of its ComputeDisk, if that is all that is known of the disk. */
  listedIn?: string;
}

export type NodeState = ComputeDiskSpec['nodeState'];

type Location = Pick<ComputeDiskSpec, 'storage' | 'cluster' | 'node' | 'path' | 'claimName'>;
type Problem = Required<Pick<ComputeDiskSpec, 'reason' | 'message'>>;

export const keyOf = ({ metadata }: KubernetesObject): string => `${metadata.namespace}/${metadata.name}`;

/** `isActive` is true for a namespace of the controller's cluster that exists and is not terminating. */
export function describeDisks(disks: readonly UnusedDisk[], isActive: (namespace: string) => boolean): ComputeDisk[] {
  const objects = disks.map((each) => describeDisk(each, isActive));
  return [...Map.groupBy(objects, keyOf).values()].map(mergeCopies);
}

function describeDisk(unused: UnusedDisk, isActive: (namespace: string) => boolean): ComputeDisk {
  const { name, owner, expiresAt } = unused.disk;
  const namespace = owner !== undefined && isActive(owner.namespace) ? owner.namespace : undefined;
  const location = locate(unused);
  const { nodeState } = unused;
  const isLost = nodeState === 'Deleted';
  const problem = findProblem(unused, location, namespace !== undefined);
  const aliases = owner?.aliases && `Its earlier names also find it: ${owner.aliases.join(', ')}.`;
  const expiry =
    expiresAt && `It is erased at ${expiresAt}, or sooner if its VM is deleted and its node needs the space.`;
  const notes = [explainNode(nodeState, location.node), ...(isLost ? [] : [problem?.message ?? aliases, expiry])];
  const message = notes.filter(Boolean).join(' ');
  return {
    apiVersion: COMPUTE_API_VERSION,
    kind: COMPUTE_DISK.kind,
    metadata: { namespace: unused.listedIn ?? namespace ?? SYSTEM_NAMESPACE, name },
    spec: {
      state: problem === undefined ? 'Retained' : 'Orphaned',
      ...(problem && { reason: problem.reason }),
      ...(isLost && { state: 'Lost', reason: 'NodeDeleted' }),
      ...(message && { message }),
      ...(expiresAt && { expiresAt }),
      ...(nodeState && { nodeState }),
      ...(owner && { lastUsedBy: { namespace: owner.namespace, name: owner.name } }),
      ...location,
    },
  };
}

function explainNode(state: NodeState, node: string | undefined): string | undefined {
  if (state === undefined) return undefined;
  if (state === 'Deleted')
    return `Node ${node} was deleted with the disk on it. The disk is back if the node returns with its files.`;
  const cause = state === 'Cordoned' ? 'is cordoned' : 'is marked for removal';
  return `Node ${node} ${cause}, and no drain moves this disk. It is lost if the node is deleted.`;
}

const locate = ({ disk, cluster }: UnusedDisk): Location =>
  'claimName' in disk
    ? { storage: 'PersistentVolumeClaim', cluster, claimName: disk.claimName }
    : { storage: 'NodeLocal', cluster, node: disk.node, path: nodeDirectory(disk.diskId) };

function findProblem(
  { disk: { owner, remnant }, pod }: UnusedDisk,
  { path }: Location,
  hasNamespace: boolean,
): Problem | undefined {
  if (pod !== undefined) {
    return {
      reason: 'UsedByPod',
      message: `Pod ${pod} still uses the disk, but no ComputeNode holds it. Restore the ComputeNode with its status, or delete the pod to free the disk.`,
    };
  }
  if (remnant === 'Incomplete')
    return {
      reason: remnant,
      message: `An unfinished move or restore left a part of a disk, which no VM can use. To erase it, remove ${path} on its node.`,
    };
  if (remnant === 'HandedOver')
    return {
      reason: remnant,
      message: `A move handed this disk to another node, whose copy is newer if it is complete. To use this one, remove the ending .<ID>.yielded from the file in ${path}/data on its node. To erase it, remove ${path}.`,
    };
  if (owner === undefined) {
    return {
      reason: 'NoOwner',
      message: `No valid owner is recorded. An administrator assigns the disk by writing {"namespace":"NAMESPACE","name":"VM"} to ${path}/data/${OWNER_FILE} on its node, with mode 0644.`,
    };
  }
  if (hasNamespace) return undefined;
  const remove = path === undefined ? 'delete the claim in its cluster' : `remove ${path} on its node`;
  return {
    reason: 'NamespaceGone',
    message: `Namespace ${owner.namespace} is gone or terminating. Create it again to use the disk, or ${remove}.`,
  };
}

/** A disk that was copied to another node or cluster keeps its name, and only one object can have that. */
function mergeCopies(copies: ComputeDisk[]): ComputeDisk {
  const placeOf = ({ spec: { cluster, node } }: ComputeDisk): string =>
    `cluster ${cluster}${node === undefined ? '' : `, node ${node}`}`;
  const remaining = copies.filter(({ spec }) => spec.state !== 'Lost');
  const [first = copies[0], second] = remaining.toSorted((a, b) => (placeOf(a) < placeOf(b) ? -1 : 1));
  if (second === undefined) return first!;
  const note = `${remaining.length} disks have this name. Another is in ${placeOf(second)}.`;
  return { ...first!, spec: { ...first!.spec, message: [first!.spec.message, note].filter(Boolean).join(' ') } };
}
