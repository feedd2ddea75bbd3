/**
 * Assesses a workload once for all of its conditions: whether a rollout is open, and what pauses or blocks it.
 * Before rewording a message, see the note in conditions.ts.
 */
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { PauseReason } from '../../../crds/workload-status.ts';
import { holdfastCommand, inTemporalNamespace } from '../../rollout/command-text.ts';
import type { RolloutView } from '../../rollout/types.ts';
import { withoutWays } from '../../rollout/view.ts';
import { SUSPEND_ANNOTATION } from '../../well-known-keys.ts';
import { notImplementedField, notImplementedHook } from '../not-implemented.ts';
import { askedPartition } from '../plan/limits.ts';
import type { Blocker, Plan, PlanInput } from '../plan/types.ts';
import { isSuspended } from '../suspension.ts';
import { dated, type FirstMoments, sinceWhen } from './blocked-since.ts';
import { timestamp } from './message.ts';
import { waysToResume, waysToSay } from './resume-hint.ts';

export interface StatusInput {
  facts: PlanInput<GameWorkload>;
  plan: Plan;
  /** Null if no rollout is open, or if the rollout has not reported its state yet. */
  view: RolloutView | null;
  /** The revision that failed dry-run validation, and the error message. */
  invalid?: { revision: string; message: string; sinceMs?: number };
  /** When each known blocker without its own `sinceMs` was first observed. */
  since?: FirstMoments;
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

export interface Outlook {
  workload: GameWorkload;
  plan: Plan;
  view: RolloutView | null;
  updateRevision: string;
  /** The update revision differs from the stable revision, or the rollout has not finished. */
  isOpen: boolean;
  /** The workload is new and none of its pods has been ready yet. */
  isCreating: boolean;
  notImplemented: Finding | null;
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

export function outlookOf(input: StatusInput): Outlook {
  const { facts, plan, view, invalid, since = {} } = input;
  const { workload, updateRevision, stableRevision } = facts;
  const unimplemented = notImplementedField(workload) ?? notImplementedHook(workload, facts.hookTemplates);
  const isOpen = isOpenView(view) || updateRevision !== stableRevision;
  const blockers = plan.blockers.map((blocker) => dated(blocker, since, facts.nowMs));
  return {
    workload,
    plan,
    view,
    updateRevision,
    isOpen,
    isCreating: facts.hasNeverServed === true && plan.resolved.replicas > 0 && plan.counts.ready === 0,
    notImplemented: unimplemented === null ? null : { reason: 'NotImplemented', message: unimplemented.message },
    invalid: invalid?.revision === updateRevision ? { reason: 'InvalidTemplate', message: sinceWhen(invalid) } : null,
    suspended: describeSuspension(workload, blockers),
    isAborted: view?.phase === 'Aborted',
    pause: appendPauseError(describePause(input), input.pauseTrouble),
    deadline: isOpenView(view) ? describeExceededDeadline(workload, view) : null,
    blockers: blockers.map((blocker) => ({ ...blocker, message: sinceWhen(blocker) })),
    isHeldByPartition: isOpen && plan.reached && partitionKeepsOldPods(input) && !hasStepsLeft(view),
  };
}

function describeSuspension({ metadata }: GameWorkload, blockers: Blocker[]): Finding | null {
  if (!isSuspended(metadata)) return null;
  const value = metadata.annotations?.[SUSPEND_ANNOTATION];
  const message = `No pod is moved or replaced while the annotation holdfast.dev/suspend is "${value}": remove it to go on`;
  const { sinceMs } = blockers.find(({ reason }) => reason === 'Suspended') ?? {};
  return { reason: 'Suspended', message: sinceWhen({ message, sinceMs }) };
}

/** An exceeded progress deadline does not stop the rollout. The user decides whether to keep waiting. */
function describeExceededDeadline(workload: GameWorkload, { blocked, temporalNamespace }: RolloutView): Finding | null {
  if (blocked === undefined) return null;
  const cause = blocked.message.replace(/[.\s]+$/, '');
  const abort = holdfastCommand('abort', workload, ...inTemporalNamespace(temporalNamespace));
  const rollbackHint = `roll back with \`${abort}\``;
  const message = `${cause}; the rollout keeps trying: change the template, or ${rollbackHint}`;
  return { ...blocked, message: sinceWhen({ ...blocked, message }) };
}

/** Also true at zero replicas if a partition is set, because it will apply to pods created later. */
const partitionKeepsOldPods = ({ facts, plan: { resolved } }: StatusInput): boolean =>
  resolved.partition > 0 || (resolved.replicas === 0 && askedPartition(facts) !== undefined);

const hasStepsLeft = (view: RolloutView | null): boolean => view !== null && view.stepIndex < view.stepCount;

const appendPauseError = (pause: Finding<PauseReason> | null, error: string | undefined): typeof pause =>
  pause === null || error === undefined ? pause : { ...pause, message: `${pause.message}. ${error}` };

/** The rollout's own pause takes precedence over `paused: true`, which BCS users also set during a canary pause. */
function describePause({ facts, view }: StatusInput): Finding<PauseReason> | null {
  const pause = isOpenView(view) ? view.pause : undefined;
  const isPausedBySpec = facts.workload.spec.updateStrategy?.paused === true;
  if (isOpenView(view) && pause !== undefined && !(isPausedBySpec && pause.reason === 'PausedByUser')) {
    return { reason: pause.reason, message: describeRolloutPause(facts, view, pause) };
  }
  if (!isPausedBySpec) return null;
  const since = pause === undefined ? '' : ` since ${timestamp(pause.startedAtMs)}`;
  const message = `Updates are paused${since} by spec.updateStrategy.paused: true; scaling and healing go on until it is set to false`;
  return { reason: 'PausedByUser', message };
}

function describeRolloutPause(
  { workload, updateRevision }: PlanInput<GameWorkload>,
  view: RolloutView,
  { reason, startedAtMs, endsAtMs }: NonNullable<RolloutView['pause']>,
): string {
  const { stepIndex, stepCount, message, temporalNamespace } = view;
  const resumeHint = waysToResume(workload, updateRevision, view);
  // Only the rollout's message has the cause of the pause. Keep that, and replace its hint with full commands.
  const cause = withoutWays(message).replace(/[.\s]+$/, '');
  if (reason === 'PausedByUser' || reason === 'PausedByLostRun') return `${cause}; resume with ${resumeHint}`;
  if (reason === 'PausedByStepBasedHook') {
    const retry = waysToSay(workload, 'retry', { step: stepIndex, temporalNamespace });
    return `${cause}; run the hook again with ${retry}, or skip it with ${resumeHint}`;
  }
  const since = `Step ${stepIndex} of ${stepCount} is paused since ${timestamp(startedAtMs)}`;
  if (endsAtMs !== undefined) return `${since} until ${timestamp(endsAtMs)}; end it now with ${resumeHint}`;
  return `${since} and waits for a user; resume with ${resumeHint}`;
}
