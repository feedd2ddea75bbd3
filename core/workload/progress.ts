/** Progress that a rollout hears of, so that its deadline counts from the last one (decision 17). Pure. */
import type { IntOrString } from '../../crds/kubernetes.ts';
import { restMsOf } from '../rollout/progress-deadline.ts';
import type { Counts } from './plan/types.ts';
import { type Asked, answeredText } from './rollout-notifications.ts';
import type { WorkloadState } from './state.ts';

/** How far the pods had come at most under one word of the rollout. */
export interface ProgressMark {
  of: string;
  /** One for each pod that is updated, one more when it is ready, and when it is available. */
  stages: number;
  /** What was said last holds until then; epoch milliseconds. */
  saidUntilMs: number;
}

const STAGES = 3;

type Updated = Pick<Counts, 'updated' | 'updatedReady' | 'updatedAvailable'>;

export const stagesOf = ({ updated, updatedReady, updatedAvailable }: Updated): number =>
  updated + updatedReady + updatedAvailable;

interface Seen {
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

/** Answers what the rollout has to hear; undefined where there is nothing. */
export function takeProgress(state: WorkloadState, asked: Asked, seen: Seen): Progress | undefined {
  const { rollout } = state;
  if (rollout?.isOpen !== true || rollout.number !== asked.number) {
    delete state.told.progress;
    return undefined;
  }
  const goodForMs = takeStages(state, asked, seen);
  if (takeReopening(state, asked, seen)) return { goodForMs: 0, isReopened: true };
  return goodForMs === undefined ? undefined : { goodForMs };
}

/**
 * For how long the rollout need not count. A pod that comes and goes is no progress: only a stage that was not reached before is,
 * whatever is edited meanwhile; where pods were taken away, what is left of them counts.
 */
function takeStages({ told }: WorkloadState, asked: Asked, seen: Seen): number | undefined {
  const { progressDeadlineSeconds: seconds } = seen.spec;
  if (seconds === undefined) {
    delete told.progress;
    return undefined;
  }
  const of = `${asked.number} ${asked.allowance}`;
  const stages = stagesOf(seen.counts);
  const before = told.progress?.of === of ? told.progress : { stages, saidUntilMs: 0 };
  const most = Math.min(
    before.stages,
    STAGES * Math.max(seen.counts.updated, seen.asked?.replicas ?? Number.POSITIVE_INFINITY),
  );
  const isDue = stages > most && !seen.reached && seen.asOfMs >= before.saidUntilMs;
  const restMs = restMsOf(seconds * 1000);
  const saidUntilMs = isDue ? seen.asOfMs + restMs : before.saidUntilMs;
  told.progress = { of, stages: Math.max(stages, most), saidUntilMs };
  return isDue ? restMs : undefined;
}

/** A rollout that is held by the partition of the spec, which was lowered: it is to say that it goes on, and to count. */
function takeReopening({ told }: WorkloadState, asked: Asked, { reached, partition, asked: inSpec }: Seen): boolean {
  const isHeld = told.partition !== 0 && told.answered === answeredText(asked, told.partition);
  // Fewer replicas make a smaller number of it, too.
  const isEdited = told.written !== inSpec?.partition;
  const isLowered = typeof told.partition === 'string' || partition < told.partition;
  if (reached || !isHeld || !isEdited || !isLowered) return false;
  Object.assign(told, { reached: '', answered: '' });
  return true;
}
