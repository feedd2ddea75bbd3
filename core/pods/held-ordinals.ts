/** Decides which revision a held ordinal keeps: that of its pod, or without a pod the one that the status has recorded. */
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { HeldOrdinal } from '../../crds/held-ordinals.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { isGameStatefulSet } from '../kinds.ts';
import { ordinalOf } from './ordinals.ts';
import { revisionOf } from './predicates.ts';

export const heldOrdinalsOf = (workload: GameWorkload): readonly number[] =>
  (isGameStatefulSet(workload) && workload.spec.updateStrategy?.heldOrdinals) || [];

export const recordedHoldsOf = (workload: GameWorkload): readonly HeldOrdinal[] =>
  (isGameStatefulSet(workload) && workload.status?.heldOrdinals) || [];

export const countHeldReplicas = (workload: GameWorkload): number =>
  (isGameStatefulSet(workload) && workload.status?.heldReplicas) || 0;

export const isHeldPod = (workload: GameWorkload, pod: Pod): boolean => {
  const held = heldOrdinalsOf(workload);
  return held.length > 0 && held.includes(ordinalOf(workload.metadata.name, pod.metadata.name) ?? -1);
};

const sortHeld = (workload: GameWorkload): number[] => [...new Set(heldOrdinalsOf(workload))].sort((a, b) => a - b);

/** What the status should record. Pods count in any state, because a terminating or failed one still shows its revision. */
export function listHolds(workload: GameWorkload, pods: readonly Pod[]): HeldOrdinal[] {
  const held = sortHeld(workload);
  if (held.length === 0) return [];
  const revisions = new Map(recordedHoldsOf(workload).map(({ ordinal, revision }) => [ordinal, revision]));
  for (const pod of pods) revisions.set(ordinalOf(workload.metadata.name, pod.metadata.name) ?? -1, revisionOf(pod));
  return held.map((ordinal) => {
    const revision = revisions.get(ordinal);
    return revision === undefined ? { ordinal } : { ordinal, revision };
  });
}

/** The holds that the stored status does not show as they are. */
export function findUnrecordedHolds(workload: GameWorkload, holds: readonly HeldOrdinal[]): number[] {
  const recorded = new Map(recordedHoldsOf(workload).map(({ ordinal, revision }) => [ordinal, revision]));
  return holds
    .filter(({ ordinal, revision }) => !recorded.has(ordinal) || recorded.get(ordinal) !== revision)
    .map(({ ordinal }) => ordinal);
}
