/** Decides what a cordon does with a kept disk, and which movers should exist for that. */

import { COMPUTE_API_VERSION, COMPUTE_NODE } from '../../../crds/api.ts';
import type { ComputeDiskSpec } from '../../../crds/compute/compute-disk.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { Taint } from '../../../crds/kubernetes.ts';
import { isTerminating } from '../../pods/predicates.ts';
import { findCondition } from '../../util/conditions.ts';
import { REMOVAL_TAINTS } from '../../well-known-keys.ts';
import { TEMPORAL_IS_DOWN } from '../migration/cordon.ts';
import { DISK_ONLY_SIZE } from '../migration/disk-only.ts';
import { hasMigrationBegun } from '../migration/record.ts';
import { TOO_MANY_MIGRATIONS } from '../migration/target.ts';
import { MOVER_LABEL, MOVER_NAMESPACE_LABEL, ON_CORDON_ANNOTATION } from '../names.ts';
import type { KeptDisk } from './kept-disk.ts';
import { moverName, NO_OWNER } from './mover.ts';

/** Each reserves memory on the node, which takes part in only two migrations at a time. */
const MAX_MOVERS_PER_NODE = 4;
/** The limit of `spec.placement.tolerations` in the schema. */
const MAX_TOLERATIONS = 16;

/** A part of a disk is no loss, and a lost disk is not on a new node that has its old one's name. */
export const holdsDrain = ({ disk, listed, nodeState }: KeptDisk): boolean =>
  disk.remnant !== 'Incomplete' &&
  nodeState !== 'Deleted' &&
  listed?.metadata.annotations?.[ON_CORDON_ANNOTATION] !== 'Stay';

const isErased = ({ listed }: KeptDisk): boolean => listed !== undefined && isTerminating(listed);

/** Undefined unless the disk's node is cordoned. `cause` is why a drain is blocked. */
export function describeDrain(
  kept: KeptDisk,
  waitsForTemporal = false,
): { drain: ComputeDiskSpec['drain']; cause?: string } | undefined {
  const { disk, nodeState, problem, mover } = kept;
  if (nodeState === undefined || nodeState === 'Deleted' || disk.remnant === 'Incomplete') return undefined;
  if (!holdsDrain(kept)) return { drain: 'Stays' };
  if (disk.isOffline)
    return { drain: 'Blocked', cause: 'node' in disk ? 'The node agent is not ready' : 'Its volume has no claim yet' };
  if (problem?.reason === 'UsedByPod') return { drain: 'Blocked', cause: 'It moves once no pod uses it' };
  if (problem?.reason === 'HandedOver') return { drain: 'Blocked', cause: 'Only you can tell whether it is outdated' };
  const cause = waitsForTemporal ? TEMPORAL_IS_DOWN : mover && explainStuckMover(mover);
  return cause === undefined ? { drain: 'Moving' } : { drain: 'Blocked', cause };
}

function explainStuckMover({ metadata, status }: ComputeNode): string | undefined {
  const { stepError, conditions, phase, reason, message } = status ?? {};
  const hasFailed = phase === 'Failed' || phase === 'Lost' || reason === 'Unschedulable';
  const cause = stepError ?? findCondition(conditions, 'DrainBlocked') ?? (hasFailed ? { reason, message } : undefined);
  if (cause === undefined || cause.reason === TOO_MANY_MIGRATIONS.reason) return undefined;
  return `ComputeNode ${metadata.name}, which is to move it, reports: ${cause.message}`;
}

/** A mover runs in the namespace of the ComputeDisk, and can mount no claim of another. */
export const isClaimMisplaced = ({ disk, listedIn }: KeptDisk): boolean =>
  'namespace' in disk && disk.namespace !== listedIn;

const wantsMover = (kept: KeptDisk): boolean =>
  describeDrain({ ...kept, mover: undefined })?.drain === 'Moving' && !isErased(kept) && !isClaimMisplaced(kept);

/** `movers` are all that exist. */
export function planMovers(
  disks: readonly KeptDisk[],
  movers: readonly ComputeNode[],
): { create: KeptDisk[]; remove: ComputeNode[] } {
  const byNode = Map.groupBy(disks.filter(wantsMover), ({ cluster, node }) => `${cluster}/${node}`);
  const create = [...byNode.values()].flatMap((own) => {
    const waiting = own.filter(({ mover }) => mover === undefined);
    return waiting.slice(0, Math.max(0, MAX_MOVERS_PER_NODE - (own.length - waiting.length)));
  });
  const remove = movers.filter((mover) => {
    const kept = disks.find((each) => each.mover === mover);
    if (kept !== undefined && isErased(kept)) return true;
    // A migration ends by itself, also after an uncordon. A deletion would leave a copy on both nodes.
    return !hasMigrationBegun(mover) && !(kept !== undefined && wantsMover(kept));
  });
  return { create, remove: remove.filter((mover) => !isTerminating(mover)) };
}

/** `taints` are those of the disk's node. The disk may go to any node that is reserved in the same way. */
export function renderMover({ disk, listedIn }: KeptDisk, taints: readonly Taint[]): ComputeNode {
  const { name, owner = NO_OWNER } = disk;
  const tolerations = taints
    .filter(({ key }) => !key.startsWith('node.kubernetes.io/') && !REMOVAL_TAINTS.includes(key))
    .map(({ key, value }) => ({ key, value }));
  return {
    apiVersion: COMPUTE_API_VERSION,
    kind: COMPUTE_NODE.kind,
    metadata: {
      namespace: listedIn,
      name: moverName(listedIn, name, owner.name),
      labels: {
        [MOVER_LABEL]: owner.name,
        ...(owner.namespace !== listedIn && { [MOVER_NAMESPACE_LABEL]: owner.namespace }),
      },
    },
    spec: {
      root: { disk: name },
      powerState: 'Stopped',
      resources: DISK_ONLY_SIZE,
      // The only mode that every node and every Pod Security level allows.
      network: { mode: 'User' },
      migration: { onCordon: 'Live' },
      placement: { tolerations: tolerations.slice(0, MAX_TOLERATIONS) },
    } as ComputeNode['spec'],
  };
}
