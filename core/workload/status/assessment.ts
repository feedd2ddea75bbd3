/**
 * Assesses a workload once for all of its conditions: whether a rollout is open, and what pauses or blocks it.
 * Before rewording a message, see the note in conditions.ts.
 */
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { PauseReason } from '../../../crds/workload-status.ts';
import { holdfastCommand, temporalNamespaceFlags } from '../../rollout/command-text.ts';
import { isPausedByRelease } from '../../rollout/release-gate.ts';
import type { RolloutView } from '../../rollout/types.ts';
import { withoutResumeHint } from '../../rollout/view.ts';
import { formatRfc3339 } from '../../util/timestamps.ts';
import { SUSPEND_ANNOTATION } from '../../well-known-keys.ts';
import { getActiveSpecPartition } from '../plan/limits.ts';
import type { Blocker, Plan, PlanInput } from '../plan/types.ts';
import { isSuspended } from '../suspension.ts';
import { type FirstSeenTimes, formatBlockedSince, withFirstSeenTime } from './blocked-since.ts';
import { formatCommandHint, formatResumeOptions } from './resume-hint.ts';

export interface StatusInput {
  planInput: PlanInput<GameWorkload>;
  plan: Plan;
  /** Null if no rollout is open, or if the rollout has not reported its state yet. */
  view: RolloutView | null;
  /** The revision that failed dry-run validation, and the error message. */
  invalid?: { revision: string; message: string; sinceMs?: number };
  /** When each known blocker without its own `sinceMs` was first observed. */
  since?: FirstSeenTimes;
  /** Whether moves are in progress. */
  moving: boolean;
  /** Consumed values of the resume annotation, the oldest first. */
  consumedResume: string[];
  collisionCount?: number;
  /** The error message if `spec.updateStrategy.paused` could not be written for `holdfast.dev/write-paused`. */
  pauseTrouble?: string;
}

export interface Finding<R extends string = string> {
  reason: R;
  message: string;
}

export interface WorkloadAssessment {
  workload: GameWorkload;
  plan: Plan;
  view: RolloutView | null;
  updateRevision: string;
  /** The update revision differs from the stable revision, or the rollout has not finished. */
  isOpen: boolean;
  /** The workload is new and none of its pods has been ready yet. */
  isCreating: boolean;
  invalid: Finding | null;
  suspended: Finding | null;
  isAborted: boolean;
  pause: Finding<PauseReason> | null;
  deadline: Finding | null;
  blockers: Blocker[];
  /** The rollout has reached the spec's partition, and no step remains that would lower it. */
  isHeldByPartition: boolean;
}

const CLOSED_PHASES = new Set<RolloutView['phase']>(['Completed', 'RolledBack', 'Superseded']);

export const isOpenView = (view: RolloutView | null): view is RolloutView =>
  view !== null && !CLOSED_PHASES.has(view.phase);

export function assessWorkload(input: StatusInput): WorkloadAssessment {
  const { planInput, plan, view, invalid, since = {} } = input;
  const { workload, updateRevision, stableRevision } = planInput;
  const isOpen = isOpenView(view) || updateRevision !== stableRevision;
  // HotPatchRestarted is reported only as an event.
  const blockers = plan.blockers
    .filter(({ reason }) => reason !== 'HotPatchRestarted')
    .map((blocker) => withFirstSeenTime(blocker, since, planInput.nowMs));
  return {
    workload,
    plan,
    view,
    updateRevision,
    isOpen,
    isCreating: planInput.hasNeverServed === true && plan.resolved.replicas > 0 && plan.counts.ready === 0,
    invalid:
      invalid?.revision === updateRevision ? { reason: 'InvalidTemplate', message: formatBlockedSince(invalid) } : null,
    suspended: describeSuspension(workload, blockers),
    isAborted: view?.phase === 'Aborted',
    pause: appendPauseError(describePause(input), input.pauseTrouble) ?? describePrewarmPause(blockers),
    deadline: isOpenView(view) ? describeExceededDeadline(workload, view) : null,
    blockers: blockers.map((blocker) => ({ ...blocker, message: formatBlockedSince(blocker) })),
    isHeldByPartition: isOpen && plan.reached && partitionKeepsOldPods(input) && !hasStepsLeft(view),
  };
}

function describePrewarmPause(blockers: Blocker[]): Finding<PauseReason> | null {
  const failure = blockers.find(({ reason, isNotice }) => reason === 'PrewarmFailed' && !isNotice);
  return failure === undefined ? null : { reason: 'PausedByPrewarm', message: formatBlockedSince(failure) };
}

function describeSuspension({ metadata }: GameWorkload, blockers: Blocker[]): Finding | null {
  if (!isSuspended(metadata)) return null;
  const value = metadata.annotations?.[SUSPEND_ANNOTATION];
  const message = `No pod is moved or replaced while the annotation holdfast.dev/suspend is "${value}": remove it to go on`;
  const { sinceMs } = blockers.find(({ reason }) => reason === 'Suspended') ?? {};
  return { reason: 'Suspended', message: formatBlockedSince({ message, sinceMs }) };
}

/** An exceeded progress deadline does not stop the rollout. The user decides whether to keep waiting. */
function describeExceededDeadline(workload: GameWorkload, { blocked, temporalNamespace }: RolloutView): Finding | null {
  if (blocked === undefined) return null;
  const cause = blocked.message.replace(/[.\s]+$/, '');
  const abort = holdfastCommand('abort', workload, ...temporalNamespaceFlags(temporalNamespace));
  const rollbackHint = `roll back with \`${abort}\``;
  const message = `${cause}; the rollout keeps trying: change the template, or ${rollbackHint}`;
  return { ...blocked, message: formatBlockedSince({ ...blocked, message }) };
}

/** Also true at zero replicas if a partition is set, because it will apply to pods created later. */
const partitionKeepsOldPods = ({ planInput, plan: { resolved } }: StatusInput): boolean =>
  resolved.partition > 0 || (resolved.replicas === 0 && getActiveSpecPartition(planInput) !== undefined);

const hasStepsLeft = (view: RolloutView | null): boolean => view !== null && view.stepIndex < view.stepCount;

const appendPauseError = (pause: Finding<PauseReason> | null, error: string | undefined): typeof pause =>
  pause === null || error === undefined ? pause : { ...pause, message: `${pause.message}. ${error}` };

/** The rollout's own pause takes precedence over `paused: true`, which BCS users also set during a canary pause. */
function describePause({ planInput, view }: StatusInput): Finding<PauseReason> | null {
  if (isOpenView(view) && isPausedByRelease(view)) return { reason: 'PausedByRelease', message: view.message };
  const pause = isOpenView(view) ? view.pause : undefined;
  const isPausedBySpec = planInput.workload.spec.updateStrategy?.paused === true;
  if (isOpenView(view) && pause !== undefined && !(isPausedBySpec && pause.reason === 'PausedByUser')) {
    return { reason: pause.reason, message: describeRolloutPause(planInput, view, pause) };
  }
  if (!isPausedBySpec) return null;
  const since = pause === undefined ? '' : ` since ${formatRfc3339(pause.startedAtMs)}`;
  const message = `Updates are paused${since} by spec.updateStrategy.paused: true; scaling and pod replacement continue`;
  return { reason: 'PausedByUser', message };
}

function describeRolloutPause(
  { workload, updateRevision }: PlanInput<GameWorkload>,
  view: RolloutView,
  { reason, startedAtMs, endsAtMs }: NonNullable<RolloutView['pause']>,
): string {
  const { stepIndex, stepCount, message, temporalNamespace } = view;
  const resumeHint = formatResumeOptions(workload, updateRevision, view);
  // Only the rollout's message has the cause of the pause. Keep that, and replace its hint with full commands.
  const cause = withoutResumeHint(message).replace(/[.\s]+$/, '');
  if (reason === 'PausedByUser' || reason === 'PausedByLostRun') return `${cause}; resume with ${resumeHint}`;
  if (reason === 'PausedByStepBasedHook') {
    const retry = formatCommandHint(workload, 'retry', { step: stepIndex, temporalNamespace });
    return `${cause}; run the hook again with ${retry}, or skip it with ${resumeHint}`;
  }
  const since = `Step ${stepIndex} of ${stepCount} is paused since ${formatRfc3339(startedAtMs)}`;
  if (endsAtMs !== undefined) return `${since} until ${formatRfc3339(endsAtMs)}; end it now with ${resumeHint}`;
  return `${since} and waits for a user; resume with ${resumeHint}`;
}
