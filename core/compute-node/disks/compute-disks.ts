/** Decides which ComputeDisks should exist, and what they say. */
import { COMPUTE_API_VERSION, COMPUTE_DISK } from '../../../crds/api.ts';
import type { ComputeDisk, ComputeDiskSpec } from '../../../crds/compute/compute-disk.ts';
import type { KubernetesObject } from '../../../crds/kubernetes.ts';
import { truncateText } from '../../util/truncate.ts';
import { DISK_FINALIZER, ON_CORDON_ANNOTATION } from '../names.ts';
import { holdPodRef } from '../pod/hold-pods.ts';
import { nodeDirectory } from '../pod/layout.ts';
import { isErasureRequested } from './erasure.ts';
import type { KeptDisk } from './kept-disk.ts';
import { describeDrain, holdsDrain } from './moves.ts';

type Location = Pick<ComputeDiskSpec, 'storage' | 'cluster' | 'node' | 'path' | 'claimName'>;

const MAX_CAUSE_LENGTH = 1024;

export const keyOf = ({ metadata }: KubernetesObject): string => `${metadata.namespace}/${metadata.name}`;

export const describeDisks = (disks: readonly KeptDisk[], waitsForTemporal = false): ComputeDisk[] =>
  [
    ...Map.groupBy(
      disks.map((kept) => describeDisk(kept, waitsForTemporal)),
      keyOf,
    ).values(),
  ].map(mergeCopies);

function describeDisk(kept: KeptDisk, waitsForTemporal: boolean): ComputeDisk {
  const { disk, node, nodeState, problem } = kept;
  const { name, owner, sizeMiB } = disk;
  const isLost = nodeState === 'Deleted';
  const aliases = owner?.aliases && `Its earlier names also find it: ${owner.aliases.join(', ')}.`;
  const space = kept.isNodeShortOfSpace && `Node ${node} is short of space.`;
  const loss = `Node ${node} was deleted with the disk on it. The disk is back if the node returns with its files.`;
  const wait = waitsForTemporal && isErasureRequested(kept) && 'The erasure waits for Temporal.';
  const message = isLost
    ? loss
    : [wait, explainDrain(kept, waitsForTemporal), space, problem?.message ?? aliases].filter(Boolean).join(' ');
  const drain = describeDrain(kept, waitsForTemporal)?.drain;
  return {
    apiVersion: COMPUTE_API_VERSION,
    kind: COMPUTE_DISK.kind,
    metadata: { namespace: kept.listedIn, name, finalizers: [DISK_FINALIZER] },
    spec: {
      state: problem === undefined ? 'Retained' : 'Orphaned',
      ...(problem && { reason: problem.reason }),
      ...(isLost && { state: 'Lost', reason: 'NodeDeleted' }),
      ...(message && { message }),
      ...(sizeMiB !== undefined && { sizeMiB }),
      ...(nodeState && { nodeState }),
      ...(drain && { drain }),
      ...(owner && { lastUsedBy: { namespace: owner.namespace, name: owner.name } }),
      ...locate(kept),
    },
  };
}

function explainDrain(kept: KeptDisk, waitsForTemporal: boolean): string | undefined {
  const { drain, cause = '' } = describeDrain(kept, waitsForTemporal) ?? {};
  if (kept.lacksHold && holdsDrain(kept) && drain !== 'Blocked')
    return `No drain waits for this disk, because pod ${keyOf({ metadata: holdPodRef(kept.node!, 'hold') })} does not run. Check that node ${kept.node} has room for it.`;
  const subject = `Node ${kept.node} ${kept.nodeState === 'Cordoned' ? 'is cordoned' : 'is marked for removal'}`;
  if (drain === 'Moving') return `${subject}, so the disk is moving to another node.`;
  if (drain === 'Stays') return `${subject}, and no drain waits for this disk. It is lost if the node is deleted.`;
  const advice = `If the node will return, the annotation ${ON_CORDON_ANNOTATION}=Stay on this ComputeDisk lets the drain pass.`;
  return drain && `${subject}, and a drain waits for this disk. ${truncateText(cause, MAX_CAUSE_LENGTH)}. ${advice}`;
}

const locate = ({ disk, cluster, node }: KeptDisk): Location =>
  'node' in disk
    ? { storage: 'NodeLocal', cluster, node: disk.node, path: nodeDirectory(disk.diskId) }
    : { storage: 'PersistentVolumeClaim', cluster, ...(node && { node }), claimName: disk.claimName };

/** A disk that was copied to another node or cluster keeps its name, and only one object can have that. */
function mergeCopies(copies: ComputeDisk[]): ComputeDisk {
  const placeOf = ({ spec: { cluster, node } }: ComputeDisk): string =>
    `cluster ${cluster}${node === undefined ? '' : `, node ${node}`}`;
  const remaining = copies.filter(({ spec }) => spec.state !== 'Lost');
  const [first = copies[0], second] = remaining.toSorted((a, b) => (placeOf(a) < placeOf(b) ? -1 : 1));
  if (second === undefined) return first!;
  const note = `${remaining.length} disks have this name. Deleting the ComputeDisk erases only this one. Another is in ${placeOf(second)}.`;
  return { ...first!, spec: { ...first!.spec, message: [first!.spec.message, note].filter(Boolean).join(' ') } };
}
