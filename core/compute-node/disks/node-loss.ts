/** What is said about a disk that no VM holds when its node is about to go, or has gone. */
import type { ComputeDisk } from '../../../crds/compute/compute-disk.ts';
import type { Cause } from '../../cause.ts';
import { formatRfc3339, parseTimestampMs } from '../../util/timestamps.ts';
import type { Instance } from '../observation.ts';
import { REMNANTS } from '../protocol.ts';
import type { NodeState, UnusedDisk } from './compute-disks.ts';
import { GRACE_PERIOD_MS } from './expiry.ts';

export const LIST_LOST_MS = 7 * 24 * 3_600_000;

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
 * For a listed disk that its node does not report. Undefined if the object needs no change, or the disk was removed.
 * A lost disk stays lost until it is reported, because a new node can have the old one's name.
 */
export function recallDisk(object: ComputeDisk, current: NodeState, isNodeReporting: boolean): UnusedDisk | undefined {
  const { name, namespace } = object.metadata;
  const { state, reason, cluster, node, lastUsedBy: owner, expiresAt } = object.spec;
  const nodeState = state === 'Lost' ? 'Deleted' : current;
  const isNews = nodeState === 'Deleted' || (!isNodeReporting && nodeState !== object.spec.nodeState);
  if (node === undefined || !isNews) return undefined;
  const remnant = REMNANTS.find((each) => each === reason);
  // No disk is lost with a part of one.
  if (remnant === 'Incomplete' && nodeState === 'Deleted') return undefined;
  return { disk: { name, diskId: name, node, owner, expiresAt, remnant }, cluster, nodeState, listedIn: namespace };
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
    const listMs = object.spec.expiresAt === undefined ? LIST_LOST_MS : GRACE_PERIOD_MS;
    return nowMs - parseTimestampMs(lostAt) < listMs ? { ...object, spec: { ...object.spec, lostAt } } : [];
  });
}

/** The event for a change of a ComputeDisk. That of a deleted VM gets no Warning for as long as it expires anyway. */
export function findNodeEvent(
  before: ComputeDisk | undefined,
  { metadata, spec }: ComputeDisk,
  isReplaced = false,
): (Cause & { type: 'Normal' | 'Warning' }) | undefined {
  const { nodeState, expiresAt, lastUsedBy } = spec;
  const isTakenBack = before?.spec.expiresAt !== undefined && expiresAt === undefined;
  const isNews = nodeState !== before?.spec.nodeState || isTakenBack;
  if (nodeState === undefined || spec.reason === 'Incomplete' || !isNews) return undefined;
  const owner = lastUsedBy ? ` of VM ${lastUsedBy.namespace}/${lastUsedBy.name}` : '';
  const message = `Disk ${metadata.name}${owner}: ${spec.message}`;
  const isGivenUp = expiresAt !== undefined && !isReplaced;
  if (nodeState === 'Deleted') return { type: isGivenUp ? 'Normal' : 'Warning', reason: 'DiskLost', message };
  return isGivenUp ? undefined : { type: 'Warning', reason: 'DiskAtRisk', message };
}
