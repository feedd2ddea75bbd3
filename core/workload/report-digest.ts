/** A digest of the inputs of the status, used to skip redundant writes. */

import type { Counts } from '../rollout/messages.ts';
import type { Blocker, Plan } from './plan/types.ts';
import type { WorkloadState } from './state.ts';

interface StatusObservation {
  generation: number;
  counts: Counts;
  partition: number;
  reached: boolean;
  blockers: Blocker[];
  hooks?: string;
  excessRevisions?: number;
  trouble?: Plan['trouble'];
  unseen?: string;
}

/**
 * Pending events are not included. The digest is carried through continue-as-new and decides whether an activity runs,
 * so it must not change for the observations in released histories.
 */
export function reportDigest(state: WorkloadState, observation: StatusObservation, isMoving: boolean): string {
  const { stableRevision, updateRevision, invalid, rollout, notices, collisionCount, pauseWriteError } = state;
  const { generation, counts, partition, reached, blockers, hooks, excessRevisions, trouble, unseen } = observation;
  const observed = { generation, counts, partition, reached, blockers, hooks, excessRevisions, trouble, unseen };
  const own = {
    stableRevision,
    updateRevision,
    invalid,
    view: rollout?.view,
    collisionCount,
    trouble: pauseWriteError?.message,
  };
  return JSON.stringify([own, observed, isMoving, notices]);
}
