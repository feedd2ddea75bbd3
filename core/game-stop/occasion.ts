/** Decides what a lifecycle hook is told about a stop, and whether a run for one stop counts for another. */

import type { WorkloadOrGuard } from '../../crds/game-workload.ts';
import type { HookCause } from '../../crds/hook-cause.ts';
import type { HookTemplate } from '../../crds/hook-template.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { isListedForDeletion } from '../claims/claim.ts';
import { referencesArgument } from '../hooks/template.ts';
import { resolveReplicas } from '../kinds.ts';
import { withKeptReplicas } from '../pods/held-ordinals.ts';
import { causeOfMark, getMoveMark, type Mark } from '../pods/marks.ts';
import { lastOrdinal, ordinalOf } from '../pods/ordinals.ts';

export interface Occasion {
  cause: HookCause;
  /** Absent if it was not recorded. */
  replicas?: number;
}

export const occasionOfMark = (mark: Pick<Mark, 'kind' | 'cause' | 'replicas'>): Occasion => ({
  cause: causeOfMark(mark),
  replicas: mark.replicas,
});

/** Whether the spec names this very pod as one that goes for good. */
function isCondemned(pod: Pod, workload: WorkloadOrGuard): boolean {
  if (workload.kind !== 'GameStatefulSet') return isListedForDeletion(pod, workload);
  const ordinal = ordinalOf(workload.metadata.name, pod.metadata.name) ?? 0;
  const [replicas, reserved] = [resolveReplicas(withKeptReplicas(workload).spec), new Set(workload.spec.reserveOrders)];
  return replicas === 0 || reserved.has(ordinal) || ordinal > lastOrdinal(replicas, reserved);
}

/** For a deletion that the planner has chosen. `otherwise` is its reason, as far as the spec does not show one. */
export const findDeletionCause = (pod: Pod, workload: WorkloadOrGuard, otherwise: HookCause): HookCause =>
  isCondemned(pod, workload) ? 'ScaleIn' : otherwise;

/**
 * For a removal that the admission server or the leader reviews. A pod that a scale-in is about to delete gets no
 * successor, so whoever removes it first completes that scale-in. Only its mark tells which pod a GameDeployment has chosen.
 */
export function findRemovalCause(
  pod: Pod,
  workload: WorkloadOrGuard,
  { isOwnerDeleted, isRestart }: { isOwnerDeleted: boolean; isRestart: boolean },
): HookCause {
  if (isOwnerDeleted) return 'WorkloadDeletion';
  const mark = workload.kind === 'GameDeployment' ? getMoveMark(pod) : undefined;
  if (mark !== undefined && causeOfMark(mark) === 'ScaleIn') return 'ScaleIn';
  return findDeletionCause(pod, workload, isRestart ? 'Restart' : 'Eviction');
}

/** Undefined under a PlayerGuard, because a ReplicaSet does not show why it deletes a pod. */
export const toOccasion = (workload: WorkloadOrGuard, cause: HookCause): Occasion | undefined =>
  workload.kind === 'PlayerGuard'
    ? undefined
    : { cause, replicas: cause === 'WorkloadDeletion' ? 0 : resolveReplicas(workload.spec) };

/**
 * A run counts for another stop only if the hook cannot tell the two apart. `replicas` matters only in a scale-in, or an
 * autoscaler could keep the hook of an update from ever ending.
 */
export function coversOccasion(
  { spec }: WorkloadOrGuard,
  template: HookTemplate | undefined,
  ran: Occasion,
  due: Occasion,
): boolean {
  const reads = (name: string): boolean => template !== undefined && referencesArgument(template.spec.metrics, name);
  if (ran.cause !== due.cause && (spec.preDeleteUpdateStrategy?.causes !== undefined || reads('Cause'))) return false;
  const hasNewCount = due.cause === 'ScaleIn' || due.cause === 'WorkloadDeletion';
  return !hasNewCount || ran.replicas === due.replicas || !reads('Replicas');
}
