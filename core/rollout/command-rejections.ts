/** Decides whether a user command is valid in the rollout's current state. */

import { factsOf } from '../reasons.ts';
import { APPROVING_VERBS, describeUnnamedApproval } from './approval.ts';
import { isBackgroundHookOpen } from './background-hook.ts';
import { rolloutCommand, rolloutSignal } from './command-text.ts';
import { isAtGate } from './release-gate.ts';
import {
  currentStep,
  failureOutsideStep,
  isAbortWithheld,
  isAwaitingAdmission,
  isoSeconds,
  isPastSteps,
  isPaused,
  type RolloutState,
  skipsSteps,
} from './state.ts';
import { kindOf, targetOf } from './target.ts';
import type { CommandInput, RolloutCommand } from './types.ts';
import { describeRollout, phaseOf } from './view.ts';

/** Returns why the command is rejected and what the user can do instead, or undefined if it is accepted. */
export function findRejection(
  state: RolloutState,
  command: RolloutCommand,
  message: CommandInput,
  nowMs: number,
): string | undefined {
  if (state.closed) return `The rollout has ended (${phaseOf(state)}): change the template to start another`;
  if (message.revision !== undefined && message.revision !== state.toRevision)
    return describeWrongRevision(message.revision, state.toRevision);
  if (message.step !== undefined && message.step !== state.stepIndex) return wrongStep(state, message.step);
  if (message.pod !== undefined) return findPodRejection(state, command);
  if (isAbortWithheld(state)) return command === 'retry' || command === 'abort' ? undefined : describeRollout(state);
  if (state.aborted && command !== 'retry')
    return 'The rollout is aborted: change the template, or send retry if the template was not at fault';
  return REJECTION_CHECKS[command](state, nowMs, message) ?? findUnnamedApproval(state, command, message);
}

/** A step's number does not tell two revisions apart. */
export function findUnnamedApproval(
  state: RolloutState,
  command: RolloutCommand,
  { revision }: CommandInput,
): string | undefined {
  const needsName = state.followsUnapproved && state.steps.length > 0 && !skipsSteps(state);
  if (!needsName || revision !== undefined || !APPROVING_VERBS.includes(command)) return undefined;
  if (command === 'skip' && (state.part !== 'pause' || failureOutsideStep(state))) return undefined;
  const commands = `${rolloutCommand(state, command)} or ${rolloutSignal(state, command)}`;
  return describeUnnamedApproval('Revision', state.toRevision, commands);
}

/** Returns why `resume` is rejected, if a failure is the cause. Ending a `pause` command leaves the failure as it is. */
export function findResumeFailure(state: RolloutState): string | undefined {
  if (state.hold || !hasFailure(state)) return undefined;
  // The rollout's own message does not mention the hooks of pods, and may suggest `resume`.
  const cause = hasFailedLifecycleHook(state) ? state.blocked?.message : describeRollout(state);
  return `A resume does not pass a failure: use retry or skip. ${cause}`;
}

/** Commands for one pod go to the workload, so the rollout's current step does not matter. */
function findPodRejection(state: RolloutState, command: RolloutCommand): string | undefined {
  if (!targetOf(state).hasPodHooks) return `The pods of a ${kindOf(state)} have no lifecycle hooks`;
  if (command === 'retry' || command === 'skip') return undefined;
  const hint = command === 'abort' ? `; to abort the hook of a pod, send abort to ${state.workload}` : '';
  return `Only retry and skip take a pod${hint}`;
}

type RejectionCheck = (state: RolloutState, nowMs: number, message: CommandInput) => string | undefined;

/** Two users who resume within this time mean the same pause. The second resume must not end the next one. */
const CONCURRENT_RESUME_MS = 1_000;

const REJECTION_CHECKS: Record<RolloutCommand, RejectionCheck> = {
  pause: (state) => {
    if (state.hold?.isLoss) return `Already held. ${describeRollout(state)}`;
    if (state.hold) return `Already paused by a command since ${isoSeconds(state.hold.startedAtMs)}`;
    if (failureOutsideStep(state) || (state.pause && state.pause.endsAtMs === undefined))
      return `Already paused. ${describeRollout(state)}`;
    return undefined;
  },
  resume: (state, nowMs, { step }) => {
    const failure = findResumeFailure(state);
    if (failure !== undefined) return failure;
    const sinceMs = nowMs - (state.resumedAtMs ?? Number.NEGATIVE_INFINITY);
    // A command that names its step cannot end the next pause by accident.
    if (sinceMs === 0 || (step === undefined && sinceMs < CONCURRENT_RESUME_MS))
      return 'A concurrent resume was already applied';
    if (isPaused(state)) return undefined;
    if (state.userPausedSinceMs !== undefined)
      return `The pause is in the spec: set ${targetOf(state).paths.paused} to false`;
    return `Nothing to resume. ${describeRollout(state)}`;
  },
  skip: (state) => {
    if (isAtGate(state)) return undefined;
    if (state.part !== 'partition' || failureOutsideStep(state) || hasFailedLifecycleHook(state)) return undefined;
    return `Nothing to skip: only a hook step, a pause or a failed lifecycle hook can be skipped. ${describeRollout(state)}`;
  },
  retry: (state) => {
    if (state.aborted || state.hook?.status === 'failed' || failureOutsideStep(state)) return undefined;
    if ((state.part === 'partition' && targetOf(state).hasPodHooks) || hasFailedLifecycleHook(state)) return undefined;
    return `Nothing to retry: only a failed hook or an aborted rollout can be retried. ${describeRollout(state)}`;
  },
  abort: () => undefined,
  promote: (state) => {
    if (isAwaitingAdmission(state)) return `The steps have not begun. ${describeRollout(state)}`;
    if (!isPastSteps(state) || isBackgroundHookOpen(state)) return undefined;
    return `No steps remain. ${describeRollout(state)}`;
  },
};

/**
 * A user may see a failed lifecycle hook before the workload reports it here. `retry` is harmless, so it is forwarded
 * whenever pods are being updated. `skip` needs the report: a late `skip` that was meant for a pause would otherwise
 * disrupt pods whose hooks failed.
 */
export const hasFailedLifecycleHook = ({ blocked }: RolloutState): boolean =>
  factsOf(blocked?.reason).isPodHookFailure === true;

const hasFailure = (state: RolloutState): boolean =>
  state.hook?.status === 'failed' || failureOutsideStep(state) !== undefined || hasFailedLifecycleHook(state);

export const describeWrongRevision = (wanted: string, open: string | undefined): string =>
  open === undefined ? `No rollout to ${wanted} is open` : `The rollout is to revision ${open}, not ${wanted}`;

function wrongStep(state: RolloutState, step: number): string {
  const at = currentStep(state) ? `at step ${state.stepIndex}` : `past its last step (${state.stepIndex})`;
  return `The rollout is ${at}, not at step ${step}`;
}
