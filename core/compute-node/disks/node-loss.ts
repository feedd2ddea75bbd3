/** What is said about a disk that no VM holds when its node is about to go, or has gone. */
import type { ComputeDisk } from '../../../crds/compute/compute-disk.ts';
import type { Cause } from '../../cause.ts';
import { formatRfc3339, parseTimestampMs } from '../../util/timestamps.ts';
import { SYSTEM_NAMESPACE } from '../names.ts';
import type { Instance } from '../observation.ts';
import { REMNANTS } from '../protocol.ts';
import { directoryNodeOf, findProblem, type KeptDisk, type NodeState } from './kept-disk.ts';

const LIST_LOST_MS = 7 * 24 * 3_600_000;

export function toNodeState({
  node,
  isCordoned,
  isBeingRemoved,
}: Pick<Instance, 'node' | 'isCordoned' | 'isBeingRemoved'>): NodeState {
  if (node === 'Missing') return 'Deleted';
  if (isBeingRemoved) return 'BeingRemoved';
  return isCordoned ? 'Cordoned' : undefined;
}

/**
 * For a listed disk that its node does not report. Undefined if the disk was removed.
 * A lost disk stays lost until it is reported, because a new node can have the old one's name.
 */
export function recallDisk(listed: ComputeDisk, current: NodeState, isNodeReporting: boolean): KeptDisk | undefined {
  const { name, namespace: listedIn = '' } = listed.metadata;
  const { state, reason, cluster, lastUsedBy: owner, sizeMiB } = listed.spec;
  const node = directoryNodeOf(listed);
  const nodeState = state === 'Lost' ? 'Deleted' : current;
  if (node === undefined || (isNodeReporting && nodeState !== 'Deleted')) return undefined;
  const remnant = REMNANTS.find((each) => each === reason);
  // No disk is lost with a part of one.
  if (remnant === 'Incomplete' && nodeState === 'Deleted') return undefined;
  const disk = { name, diskId: name, node, owner, sizeMiB, remnant, isOffline: true };
  return {
    disk,
    cluster,
    node,
    nodeState,
    listedIn,
    listed,
    problem: findProblem(disk, listedIn !== SYSTEM_NAMESPACE),
  };
}

/** Adds the time of each loss, and drops the disks that have been listed as lost for long enough. */
export function dateLosses(
  objects: readonly ComputeDisk[],
  findLostAt: (object: ComputeDisk) => string | undefined,
  nowMs: number,
): ComputeDisk[] {
  return objects.flatMap((object) => {
    if (object.spec.state !== 'Lost') return object;
    const lostAt = findLostAt(object) ?? formatRfc3339(nowMs);
    return nowMs - parseTimestampMs(lostAt) < LIST_LOST_MS ? { ...object, spec: { ...object.spec, lostAt } } : [];
  });
}

/** The Warning for a change of a ComputeDisk. */
export function findNodeWarning(before: ComputeDisk | undefined, { metadata, spec }: ComputeDisk): Cause | undefined {
  const { nodeState, drain, lastUsedBy } = spec;
  if (nodeState === before?.spec.nodeState && drain === before?.spec.drain) return undefined;
  const owner = lastUsedBy ? ` of VM ${lastUsedBy.namespace}/${lastUsedBy.name}` : '';
  const message = `Disk ${metadata.name}${owner}: ${spec.message}`;
  if (nodeState === 'Deleted') return { reason: 'DiskLost', message };
  return drain === 'Blocked' || drain === 'Stays' ? { reason: 'DiskAtRisk', message } : undefined;
}
