/** Decides from a game workload's status how its rollout stands, for `holdfast status`. */
import { toSteps } from '../../core/rollout/steps-hash.ts';
import { RESUME_ANNOTATION } from '../../core/well-known-keys.ts';
import { resumeToken } from '../../core/workload/status/resume-hint.ts';
import { isSuspended } from '../../core/workload/suspension.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { ObjectMeta } from '../../crds/kubernetes.ts';
import { withoutHints } from '../rollout-messages.ts';
import type { PodProgress } from '../terminal.ts';

export interface RolloutOutcome {
  state: 'progressing' | 'completed' | 'paused' | 'failed';
  /** A condition reason. */
  reason: string;
  message: string;
  /** Absent while the status describes an earlier spec. */
  pods?: PodProgress;
  /** The spec itself causes this pause or failure, so no command can have ended it in the meantime. */
  isFromSpec?: boolean;
}

export const NOT_OBSERVED: RolloutOutcome = {
  state: 'progressing',
  reason: 'NotObserved',
  message: 'Waiting for the controller to observe the current spec',
};

/** Reasons for Ready=False that last until a user acts. */
const PAUSE_REASONS: ReadonlySet<string> = new Set([
  'PausedByCanaryPauseStep',
  'PausedByUser',
  'PausedByLostRun',
  'PartitionReached',
  'WaitsForDeletion',
  'Suspended',
]);
const SPEC_REASONS: ReadonlySet<string> = new Set(['PartitionReached', 'InvalidTemplate', 'Suspended']);

export function judgeGameWorkload(workload: GameWorkload): RolloutOutcome {
  const { metadata, spec, status = {} } = workload;
  // Conditions of an earlier generation describe the previous rollout.
  const current = status.conditions?.filter(({ observedGeneration }) => observedGeneration === metadata.generation);
  const stalled = current?.find(({ type, status: value }) => type === 'Stalled' && value === 'True');
  const condition = stalled ?? current?.find(({ type }) => type === 'Ready');
  if (condition === undefined) return NOT_OBSERVED;
  const { reason = '', message = '' } = condition;
  const { updatedReplicas: updated = 0, updatedReadyReplicas: updatedReady = 0 } = status;
  const pods = { desired: spec.replicas ?? 1, updated, updatedReady };
  const isFromSpec = SPEC_REASONS.has(reason) || (reason === 'PausedByUser' && spec.updateStrategy?.paused === true);
  // The bar shows the number of updated pods.
  const text = withoutHints(message).replace(/: \d+ of \d+ pods are updated$/, '');
  const details = { reason, message: text, pods, isFromSpec };
  const token = resumeToken(status.updateRevision ?? '', status.currentStepIndex ?? 0);
  const isPausedByRollout = status.pauseConditions?.[0]?.reason === reason && !isFromSpec;
  if (isPausedByRollout && isResumePending(metadata, token, status.consumedResume)) return NOT_OBSERVED;
  if (stalled !== undefined) return { ...details, state: 'failed' };
  if (condition.status === 'True' && updated === status.replicas) return { ...details, state: 'completed' };
  return { ...details, state: waitsForUser(workload, reason) ? 'paused' : 'progressing' };
}

function waitsForUser({ metadata, spec, status = {} }: GameWorkload, reason: string): boolean {
  // Annotations do not change the generation, so the status can lag behind them.
  if (reason === 'Suspended') return isSuspended(metadata);
  if (reason !== 'PausedByCanaryPauseStep') return PAUSE_REASONS.has(reason);
  return toSteps(spec)[status.currentStepIndex ?? 0]?.pause?.durationSeconds === undefined;
}

/** The resume annotation has this step's value, and the rollout has yet to act on it. */
export const isResumePending = ({ annotations }: ObjectMeta, token: string, consumed: string[] = []): boolean =>
  annotations?.[RESUME_ANNOTATION] === token && !consumed.includes(token);
