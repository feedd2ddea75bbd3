/** The GameStatefulSet partition invariant: pods below the partition stay old, regardless of the other pods. */
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { WriteContext } from './invariants.ts';
import { getPosition } from './limits.ts';
import { isAvailable } from './pod-predicates.ts';
import type { TrackedPod } from './pod-replay.ts';

/**
 * An OrderedReady StatefulSet that has never had all of its pods. An unavailable pod blocks the remaining creates, so
 * it may be updated even below the partition.
 */
const isInInitialCreation = ({ kind, spec, status }: GameWorkload): boolean =>
  kind === 'GameStatefulSet' && spec.podManagementPolicy !== 'Parallel' && status?.createdInFull !== true;

/** Whether the pod was available until the controller disrupted it. False if another client removed it. */
function wasAvailable({ object, lostActiveMs }: TrackedPod): boolean {
  const { deletionTimestamp: _, ...metadata } = object.metadata;
  return lostActiveMs === undefined && isAvailable({ ...object, metadata }, 0, Number.POSITIVE_INFINITY);
}

/** Returns undefined for a GameDeployment. */
export function checkOrdinalPartition(context: WriteContext, partition: number): { violation?: string } | undefined {
  const { after, before, pods, inForce } = context;
  const positions = inForce.flatMap((workload) => getPosition(workload, after) ?? []);
  if (positions.length === 0) return undefined;
  const position = Math.max(...positions);
  const key = `${after.metadata.namespace}/${after.metadata.name}`;
  const previous = before ?? pods.findLast((pod) => pod.key === key);
  const isRepair = inForce.some(isInInitialCreation) && (previous === undefined || !wasAvailable(previous));
  if (position >= partition || isRepair) return {};
  return { violation: `position ${position} is below partition ${partition}` };
}
