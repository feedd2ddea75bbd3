/** Under OnDelete, the controller must not update pods and may delete only those that the spec no longer wants. */
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { type WriteContext, wasActiveSince } from './invariants.ts';
import { getLimits, hasDesiredOrdinal } from './limits.ts';
import { isActive, revisionOf } from './pod-predicates.ts';

/** The pod is in podsToDelete, or has an ordinal that the GameStatefulSet does not use. */
function isUnwanted(workload: GameWorkload, pod: Pod): boolean {
  if (workload.kind === 'GameStatefulSet') return !hasDesiredOrdinal(workload, pod);
  return workload.spec.scaleStrategy?.podsToDelete?.includes(pod.metadata.name) === true;
}

function checkDelete(pod: Pod, { pods, inForce, receivedMs, graceMs }: WriteContext): string | undefined {
  if (inForce.some((workload) => isUnwanted(workload, pod))) return undefined;
  const isStatefulSet = inForce.some(({ kind }) => kind === 'GameStatefulSet');
  // An unscheduled pod may be waiting for a deleted claim. Recreating the pod recreates the claim.
  if (isStatefulSet && pod.spec.nodeName === undefined) return undefined;
  if (isStatefulSet) return 'deleted under OnDelete although its ordinal is in use';
  const active = pods.filter((each) => wasActiveSince(each, receivedMs - graceMs)).length;
  const minReplicas = Math.min(...inForce.map((workload) => getLimits(workload).replicas));
  return active > minReplicas ? undefined : `deleted under OnDelete with ${active} pods for ${minReplicas} replicas`;
}

export function checkOnDelete(context: WriteContext): string | undefined {
  const { before, after, inForce } = context;
  const isOnDelete = inForce.every(({ spec }) => spec.updateStrategy?.type === 'OnDelete');
  if (!before || !isActive(before.object) || !isOnDelete) return undefined;
  if (after.metadata.deletionTimestamp !== undefined) return checkDelete(before.object, context);
  const revision = revisionOf(after);
  return revision === revisionOf(before.object) ? undefined : `updated to ${revision} under OnDelete`;
}
