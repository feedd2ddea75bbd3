/**
 * Decides which reserved pods count toward `replicas`. The replacement of such a pod may reserve itself too, so none may get
 * a replacement that is like it, or the fleet would grow to `maxPods`. See docs/adr/0044-claims.md.
 */

import type { Pod } from '../../../../crds/kubernetes.ts';
import { revisionOf } from '../../../pods/predicates.ts';
import type { PlanInput } from '../types.ts';
import { resolveBufferLimits } from './canary-share.ts';

export interface Reservations {
  /** The pods that hold a place in the buffer. The planner fills only the other places. */
  holders: ReadonlySet<Pod>;
  /** How many of them the partition keeps. The others have the target revision. */
  inPartition: number;
  /** Counts the pods that a rollout replaces. While it is held up, they stand in for new pods of the stable revision. */
  standIns: number;
}

export const NO_RESERVATIONS: Reservations = { holders: new Set(), inPartition: 0, standIns: 0 };

/** `reserved` are the pods that could stay, whatever their revision. */
export function placeReservations(input: PlanInput, reserved: readonly Pod[]): Reservations {
  const { allowance, stableRevision, updateRevision } = input;
  const target = allowance?.revision ?? stableRevision;
  const { replicas, partition } = resolveBufferLimits(input);
  const at = (revision: string): Pod[] => reserved.filter((pod) => revisionOf(pod) === revision);
  // Pods of the update revision are not at the target while its rollout has given no allowance.
  const others = [...new Set([stableRevision, updateRevision])].filter((name) => name !== target).flatMap(at);
  const kept = target === stableRevision ? [] : at(stableRevision).slice(0, partition);
  return {
    holders: new Set([...kept, ...at(target)].slice(0, replicas)),
    inPartition: kept.length,
    standIns: others.length - kept.length,
  };
}
