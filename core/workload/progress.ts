/** Decides when to send `progressed` to the rollout, which restarts its progress deadline. */
import type { IntOrString } from '../../crds/kubernetes.ts';
import { restMsOf } from '../rollout/progress-deadline.ts';
import type { Counts } from './plan/types.ts';
import { type Asked, answeredText } from './rollout-notifications.ts';
import type { WorkloadState } from './state.ts';

const STAGES = 3;

type Updated = Pick<Counts, 'updated' | 'updatedReady' | 'updatedAvailable'>;

export const stagesOf = ({ updated, updatedReady, updatedAvailable }: Updated): number =>
  updated + updatedReady + updatedAvailable;

interface ProgressObservation {
  counts: Updated;
  asOfMs: number;
  reached: boolean;
  partition: number;
  spec: { progressDeadlineSeconds?: number };
  asked?: { replicas: number; partition?: IntOrString };
}

export interface Progress {
  goodForMs: number;
  isReopened?: true;
}

/** Returns the signal to send, if any. */
export function takeProgress(
  state: WorkloadState,
  basis: Asked,
  observation: ProgressObservation,
): Progress | undefined {
  const { rollout } = state;
  if (rollout?.isOpen !== true || rollout.number !== basis.number) {
    delete state.told.progress;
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
function recordPeak({ told }: WorkloadState, basis: Asked, observation: ProgressObservation): number | undefined {
  const { progressDeadlineSeconds: seconds } = observation.spec;
  if (seconds === undefined) {
    delete told.progress;
    return undefined;
  }
  const of = `${basis.number} ${basis.allowance}`;
  const stages = stagesOf(observation.counts);
  const before = told.progress?.of === of ? told.progress : { stages, saidUntilMs: 0 };
  const peak = Math.min(
    before.stages,
    STAGES * Math.max(observation.counts.updated, observation.asked?.replicas ?? Number.POSITIVE_INFINITY),
  );
  const isDue = stages > peak && !observation.reached && observation.asOfMs >= before.saidUntilMs;
  const intervalMs = restMsOf(seconds * 1000);
  const saidUntilMs = isDue ? observation.asOfMs + intervalMs : before.saidUntilMs;
  told.progress = { of, stages: Math.max(stages, peak), saidUntilMs };
  return isDue ? intervalMs : undefined;
}

/** Returns true if the user lowered the spec partition that the rollout had already reached. */
function recordLoweredPartition(
  { told }: WorkloadState,
  basis: Asked,
  { reached, partition, asked: inSpec }: ProgressObservation,
): boolean {
  const isHeld = told.partition !== 0 && told.answered === answeredText(basis, told.partition);
  // A scale-in also lowers the resolved partition, so compare the value in the spec.
  const isEdited = told.written !== inSpec?.partition;
  const isLowered = typeof told.partition === 'string' || partition < told.partition;
  if (reached || !isHeld || !isEdited || !isLowered) return false;
  Object.assign(told, { reached: '', answered: '' });
  return true;
}
