/**
 * What only the deprecated paused form needs. There, the native controller still writes the status and scales a single
 * active ReplicaSet, and no policy refuses its writes.
 */
import type { ReplicaSet } from '../../crds/deployment.ts';
import { availableOf, DESIRED_ANNOTATION, type Sizes, sizeOf, sumOf } from './replica-sets.ts';
import type { RolloutRecord, StoredAllowance } from './rollout-record.ts';
import type { KeyChanges, Problem, ReplicaSetUpdate } from './types.ts';

/** Progress is stored at most this often per deadline, because each write competes with the native controller's. */
const MAX_WRITES_PER_DEADLINE = 10;

export const UNPAUSE_POLICY_MISSING: Problem = {
  reason: 'AdmissionPolicyMissing',
  message:
    'No admission policy keeps this Deployment from being unpaused, which would recreate every pod: run `holdfast install --deployments=opt-in`, or upgrade the chart',
};

export const NO_SURGE_ERROR =
  'maxSurge cannot be 0 in the paused form, because the native controller restores the size of a single active ReplicaSet';

/** If a scale-in emptied the stable ReplicaSet, the native controller would give the next scale-out to the canary alone. */
export function keepStablePod(partition: number, last: StoredAllowance | undefined): number {
  const isWaiting = last?.allowance.paused === true || last?.view.hookRun !== undefined;
  return isWaiting && Number.parseInt(String(last?.allowance.partition), 10) > 0 ? Math.max(1, partition) : partition;
}

/**
 * If the new ReplicaSet has all replicas and a matching `desired-replicas`, the native controller scales the others to 0.
 * That would undo an abort, or end a canary during a scale-in.
 */
export const hideSaturation = (newSet: ReplicaSet, goals: Sizes, replicas: number): KeyChanges =>
  (goals.get(newSet) ?? 0) < replicas ? { [DESIRED_ANNOTATION]: null } : {};

/** The new ReplicaSet must lose its annotation before another one grows. */
export const hiddenSaturationFirst = (left: ReplicaSetUpdate, right: ReplicaSetUpdate): number =>
  Number(right.annotations?.[DESIRED_ANNOTATION] === null) - Number(left.annotations?.[DESIRED_ANNOTATION] === null);

export interface PausedFormProgress extends Pick<RolloutRecord, 'progress'> {
  endsAtMs?: number;
}

/** The native controller applies no deadline to a paused Deployment, so the record holds the clock. */
export function trackProgress(
  { record, target, sets }: { record: RolloutRecord; target: ReplicaSet; sets: ReplicaSet[] },
  { deadlineMs, nowMs }: { deadlineMs: number; nowMs: number },
): PausedFormProgress {
  const score = 2 * sizeOf(target) + availableOf(target) - sumOf(sets, sizeOf);
  const intervalMs = deadlineMs / MAX_WRITES_PER_DEADLINE;
  const stored = record.progress;
  const isDue = stored === undefined || (score > stored.score && nowMs >= stored.atMs + intervalMs);
  const progress = isDue ? { score, atMs: nowMs } : stored;
  // Progress that is not stored yet is stored at the end of the interval.
  return { progress, endsAtMs: progress.atMs + (score > progress.score ? intervalMs : deadlineMs) };
}
