/** Decides when to send `progressed` to the rollout, which restarts its progress deadline. */
import type { IntOrString } from '../../crds/kubernetes.ts';
import type { Counts } from '../rollout/messages.ts';
import { progressSignalIntervalMs } from '../rollout/progress-deadline.ts';
import { currentBasis, type PlanBasis, reachedKey } from './rollout-notifications.ts';
import type { WorkloadState } from './state.ts';

const STAGES = 3;

type Updated = Pick<Counts, 'updated' | 'updatedReady' | 'updatedAvailable'>;

export const progressScore = ({ updated, updatedReady, updatedAvailable }: Updated): number =>
  updated + updatedReady + updatedAvailable;

interface ProgressObservation {
  counts: Updated;
  asOfMs: number;
  reached: boolean;
  partition: number;
  spec: { progressDeadlineSeconds?: number };
  asked?: { replicas: number; partition?: IntOrString };
}

export interface WorkloadProgress {
  goodForMs: number;
  isReopened?: true;
}

const peakKey = ({ number, allowance }: PlanBasis): string => `${number} ${allowance}`;

/** True until `recordProgress` has seen the pods under the open rollout's allowance, and always without a deadline. */
export const needsProgressBaseline = (state: WorkloadState): boolean =>
  state.rollout?.isOpen === true && state.sent.progress?.of !== peakKey(currentBasis(state));

/** Returns the signal to send, if any. */
export function recordProgress(
  state: WorkloadState,
  basis: PlanBasis,
  observation: ProgressObservation,
): WorkloadProgress | undefined {
  const { rollout } = state;
  if (rollout?.isOpen !== true || rollout.number !== basis.number) {
    delete state.sent.progress;
    return undefined;
  }
  const goodForMs = recordPeak(state, basis, observation);
  if (recordLoweredPartition(state, basis, observation)) return { goodForMs: 0, isReopened: true };
  return goodForMs === undefined ? undefined : { goodForMs };
}

/**
 * Returns how long the deadline clock may stop, or undefined if no signal is due. Only a new maximum counts, so a
 * flapping pod is not progress. A scale-in lowers the maximum to what the remaining pods can reach.
 */
function recordPeak({ sent }: WorkloadState, basis: PlanBasis, observation: ProgressObservation): number | undefined {
  const { progressDeadlineSeconds: seconds } = observation.spec;
  if (seconds === undefined) {
    delete sent.progress;
    return undefined;
  }
  const of = peakKey(basis);
  const stages = progressScore(observation.counts);
  const before = sent.progress?.of === of ? sent.progress : { stages, saidUntilMs: 0 };
  const peak = Math.min(
    before.stages,
    STAGES * Math.max(observation.counts.updated, observation.asked?.replicas ?? Number.POSITIVE_INFINITY),
  );
  const isDue = stages > peak && !observation.reached && observation.asOfMs >= before.saidUntilMs;
  const intervalMs = progressSignalIntervalMs(seconds * 1000);
  const saidUntilMs = isDue ? observation.asOfMs + intervalMs : before.saidUntilMs;
  sent.progress = { of, stages: Math.max(stages, peak), saidUntilMs };
  return isDue ? intervalMs : undefined;
}

/** Returns true if the user lowered the spec partition that the rollout had already reached. */
function recordLoweredPartition(
  { sent }: WorkloadState,
  basis: PlanBasis,
  { reached, partition, asked: inSpec }: ProgressObservation,
): boolean {
  const wasAtPartition = sent.partition !== 0 && sent.answered === reachedKey(basis, sent.partition);
  // A scale-in also lowers the resolved partition, so compare the value in the spec.
  const isEdited = sent.written !== inSpec?.partition;
  const isLowered = typeof sent.partition === 'string' || partition < sent.partition;
  if (reached || !wasAtPartition || !isEdited || !isLowered) return false;
  Object.assign(sent, { reached: '', answered: '' });
  return true;
}
