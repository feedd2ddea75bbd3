/** Reads the position of a rollout from the workload's status. */

import { isTerminal } from '../../core/hooks/phases.ts';
import { isActive, revisionOf } from '../../core/pods/predicates.ts';
import { isAborted } from '../../core/reasons.ts';
import { leavesApproval, verbsOf } from '../../core/rollout/approval.ts';
import { hasPauseCommand } from '../../core/rollout/behind.ts';
import { toSteps } from '../../core/rollout/steps-hash.ts';
import type { ResumePoint } from '../../core/rollout/types.ts';
import { ATTEMPT_LABEL } from '../../core/well-known-keys.ts';
import type { PlanInput } from '../../core/workload/plan/types.ts';
import type { GameWorkload, GameWorkloadStatus } from '../../crds/game-workload.ts';
import type { PauseCondition } from '../../crds/workload-status.ts';
import type { ObservedState } from './plan-input.ts';
import type { WorkloadObservation } from './types.ts';

/** Recovers the step, pause and abort state from the status, for a workflow that lost its state. */
export function recoverRollout({ workload, input }: ObservedState): NonNullable<WorkloadObservation['recovered']> {
  const { status } = workload;
  const isSameRollout = status?.updateRevision === input.updateRevision;
  const podRevisions = new Set(input.pods.filter(isActive).map(revisionOf));
  const pausedBy = isSameRollout ? getPauseReason(status) : undefined;
  return {
    stepIndex: isSameRollout ? (status?.currentStepIndex ?? 0) : 0,
    paused: pausedBy !== undefined,
    ...(pausedBy === undefined || pausedBy === 'PausedByPrewarm' ? {} : { pausedBy }),
    ...(pausedBy === 'PausedByStepBasedHook' ? findFailedHook(workload, input) : {}),
    ...(pausedBy === 'PausedByStepBasedHook' && hasPauseCommand(status) ? { hasPauseCommand: true } : {}),
    ...(isSameRollout ? findBackgroundRun(input, pausedBy) : {}),
    ...(isSameRollout ? findReleaseGate(status) : {}),
    ...(isSameRollout && status.canary?.stepEvents ? { stepEvents: status.canary.stepEvents } : {}),
    ...((isSameRollout ? status.canary?.followsUnapproved : statusLeavesApproval(workload)) && {
      followsUnapproved: true,
    }),
    aborted: isSameRollout && isAborted(status),
    partial: podRevisions.has(input.updateRevision) && podRevisions.size > 1,
  };
}

/** The status describes the rollout that is about to be replaced. */
function statusLeavesApproval({ spec, status = {} }: GameWorkload): true | undefined {
  const isTimed = toSteps(spec)[status.currentStepIndex ?? 0]?.pause?.durationSeconds !== undefined;
  return leavesApproval({
    awaitsApproval: getPauseReason(status) === 'PausedByCanaryPauseStep' && !isTimed,
    followsUnapproved: status.canary?.followsUnapproved && !isAborted(status),
    verbs: verbsOf(status.canary?.stepEvents),
  });
}

function findReleaseGate({ release }: GameWorkloadStatus): Pick<ResumePoint, 'release'> {
  if (release === undefined) return {};
  const { name, gate, withdrawn, deletionTime } = release;
  return {
    release: {
      name,
      gate,
      ...(withdrawn && { isWithdrawn: true }),
      ...(deletionTime && { deletedAtMs: Date.parse(deletionTime) }),
    },
  };
}

/** BCS operators may list several reasons. The rollout's own reason is more informative than `PausedByUser`. */
function getPauseReason({ pauseConditions = [] }: GameWorkloadStatus): PauseCondition['reason'] | undefined {
  const reasons = pauseConditions.map(({ reason }) => reason);
  return reasons.find((reason) => reason !== 'PausedByUser') ?? reasons[0];
}

/** Returns the HookRun that paused the step. A BCS operator's HookRun has no attempt label and counts as attempt 1. */
function findFailedHook({ status }: GameWorkload, { hookRuns }: PlanInput<GameWorkload>) {
  const hookRun = status?.canary?.currentStepHookRun;
  if (hookRun === undefined) return {};
  const labels = hookRuns.find(({ metadata }) => metadata.name === hookRun)?.metadata.labels;
  const attempt = Number(labels?.[ATTEMPT_LABEL]);
  return { hookRun, ...(attempt > 1 ? { hookAttempt: attempt } : {}) };
}

/** The status does not say which hook paused the rollout. A run that is taken for running is read again. */
function findBackgroundRun(
  { workload, hookRuns }: PlanInput<GameWorkload>,
  pausedBy: PauseCondition['reason'] | undefined,
): Pick<ResumePoint, 'backgroundHook'> {
  const hookRun = workload.status?.canary?.backgroundHookRun;
  if (hookRun === undefined) return {};
  const run = hookRuns.find(({ metadata }) => metadata.name === hookRun);
  const isOver = run === undefined || (isTerminal(run.status?.phase) && run.status?.phase !== 'Successful');
  const status = isOver && pausedBy === 'PausedByStepBasedHook' ? 'failed' : 'running';
  return { backgroundHook: { attempt: Number(run?.metadata.labels?.[ATTEMPT_LABEL]) || 1, status, hookRun } };
}
