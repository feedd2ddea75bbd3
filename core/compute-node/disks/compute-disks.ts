/** Decides which ComputeDisks should exist, and what they say. */
import { COMPUTE_API_VERSION, COMPUTE_DISK } from '../../../crds/api.ts';
import type { ComputeDisk, ComputeDiskSpec } from '../../../crds/compute/compute-disk.ts';
import type { KubernetesObject } from '../../../crds/kubernetes.ts';
import { SYSTEM_NAMESPACE } from '../names.ts';
import { nodeDirectory, OWNER_FILE } from '../pod/layout.ts';
import type { Disk } from './disk.ts';

/** A disk that no ComputeNode holds. */
export interface UnheldDisk {
  disk: Disk;
  cluster: string;
  /** `namespace/name` of a pod that still uses it. */
  pod?: string;
}

type Location = Pick<ComputeDiskSpec, 'storage' | 'cluster' | 'node' | 'path' | 'claimName'>;
type Problem = Required<Pick<ComputeDiskSpec, 'reason' | 'message'>>;

export const keyOf = ({ metadata }: KubernetesObject): string => `${metadata.namespace}/${metadata.name}`;

/** `isActive` is true for a namespace of the controller's cluster that exists and is not terminating. */
export function describeDisks(disks: readonly UnheldDisk[], isActive: (namespace: string) => boolean): ComputeDisk[] {
  const objects = disks.map((each) => describeDisk(each, isActive));
  return [...Map.groupBy(objects, keyOf).values()].map(mergeCopies);
}

function describeDisk(unheld: UnheldDisk, isActive: (namespace: string) => boolean): ComputeDisk {
  const { name, owner } = unheld.disk;
  const namespace = owner !== undefined && isActive(owner.namespace) ? owner.namespace : undefined;
  const location = locate(unheld);
  const problem = findProblem(unheld, location, namespace !== undefined);
  return {
    apiVersion: COMPUTE_API_VERSION,
    kind: COMPUTE_DISK.kind,
    metadata: { namespace: namespace ?? SYSTEM_NAMESPACE, name },
    spec: {
      state: problem === undefined ? 'Retained' : 'Orphaned',
      ...(owner?.aliases && { message: `Its earlier names also find it: ${owner.aliases.join(', ')}.` }),
      ...problem,
      ...(owner && { lastUsedBy: { namespace: owner.namespace, name: owner.name } }),
      ...location,
    },
  };
}

const locate = ({ disk, cluster }: UnheldDisk): Location =>
  'claimName' in disk
    ? { storage: 'PersistentVolumeClaim', cluster, claimName: disk.claimName }
    : { storage: 'NodeLocal', cluster, node: disk.node, path: nodeDirectory(disk.diskId) };

function findProblem(
  { disk: { owner }, pod }: UnheldDisk,
  { path }: Location,
  hasNamespace: boolean,
): Problem | undefined {
  if (pod !== undefined) {
    return {
      reason: 'UsedByPod',
      message: `Pod ${pod} still uses the disk, but no ComputeNode holds it. Restore the ComputeNode with its status, or delete the pod to free the disk.`,
    };
  }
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
  const [first, second] = copies.toSorted((a, b) => (placeOf(a) < placeOf(b) ? -1 : 1));
  if (second === undefined) return first!;
  const note = `${copies.length} disks have this name. Another is in ${placeOf(second)}.`;
  return { ...first!, spec: { ...first!.spec, message: [first!.spec.message, note].filter(Boolean).join(' ') } };
}
