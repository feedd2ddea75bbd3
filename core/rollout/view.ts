/** Builds the rollout's phase, pause and message for the workload's status. */

import { findSplitStep, keepsAllOld } from './allowance.ts';
import {
  formatAbortHint,
  formatWorldsHint,
  nonDefaultNamespace,
  resumeToken,
  rolloutCommand,
  rolloutSignal,
} from './command-text.ts';
import { needsEvidence } from './evidence.ts';
import { isHookWaitingForPods } from './hook-step.ts';
import { abortsAtDeadline } from './progress-deadline.ts';
import { describeGateWait, isAtGate, releaseViewOf } from './release-gate.ts';
import {
  type BackgroundRun,
  currentStep,
  describeWayBack,
  failureOutsideStep,
  hasReleasedOrdinals,
  isAbortWithheld,
  isAwaitingAdmission,
  isoSeconds,
  type RolloutState,
} from './state.ts';
import { describeSplit } from './step-parts.ts';
import { targetOf } from './target.ts';
import type { BackgroundRunView, RolloutPhase, RolloutText, RolloutView } from './types.ts';

/** Must not depend on the current time, because every change of the view is sent to the workload. */
export function viewOf(state: RolloutState): RolloutView {
  const pause = pauseOf(state);
  const blocked = deadlineOf(state);
  const release = releaseViewOf(state);
  const text = textOf(state);
  return {
    number: state.number,
    phase: phaseOf(state),
    stepIndex: state.stepIndex,
    stepCount: state.steps.length,
    stepsHash: state.stepsHash,
    ...nonDefaultNamespace(state.temporalNamespace),
    ...(state.movesSinceMs === undefined ? {} : { movesSinceMs: state.movesSinceMs }),
    ...(pause ? { pause } : {}),
    ...(hidesPauseCommand(state, pause) ? { hasPauseCommand: true } : {}),
    ...(state.hook?.hookRun ? { hookRun: state.hook.hookRun } : {}),
    ...(state.hook && state.hook.attempt > 1 ? { hookAttempt: state.hook.attempt } : {}),
    ...(state.background ? { backgroundHook: backgroundViewOf(state.background) } : {}),
    ...(state.skipReason ? { skipReason: state.skipReason } : {}),
    ...(state.followsUnapproved && { followsUnapproved: true }),
    ...(release ? { release } : {}),
    ...(state.stepEvents?.length ? { stepEvents: state.stepEvents } : {}),
    ...(state.crash ? { hasCrashed: true } : {}),
    ...(abortsAtDeadline(state) ? { abortsAtDeadline: true } : {}),
    ...(blocked ? { blocked } : {}),
    ...(state.aborted?.because === undefined ? {} : { abortedBecause: state.aborted.because }),
    ...(state.consumedTokens.length > 0 ? { consumedResume: state.consumedTokens } : {}),
    message: toMessage(text),
    summary: text.summary,
    ...(text.cause === undefined ? {} : { cause: text.cause }),
  };
}

/** A rebuild knows only the view. */
const hidesPauseCommand = (state: RolloutState, pause: RolloutView['pause']): boolean =>
  pause?.reason === 'PausedByStepBasedHook' && state.hold !== undefined && !state.hold.isLoss;

const backgroundViewOf = ({ attempt, status, hookRun }: BackgroundRun): BackgroundRunView => ({
  attempt,
  status,
  ...(hookRun === undefined ? {} : { hookRun }),
});

/** The HookRuns whose result the rollout lacks. A paused step has its result, or gets it after resuming. */
export function awaitedHookRuns({ hookRun, pause, backgroundHook }: RolloutView): string[] {
  const names = [
    pause ? undefined : hookRun,
    backgroundHook?.status === 'running' ? backgroundHook.hookRun : undefined,
  ];
  return names.filter((name) => name !== undefined);
}

export function phaseOf(state: RolloutState): RolloutPhase {
  if (state.closed) return state.closed.outcome;
  if (state.aborted && !isAbortWithheld(state)) return 'Aborted';
  return pauseOf(state) ? 'Paused' : 'Progressing';
}

/** A step's hook can fail during a `pause` command. The step reacts only afterwards, but the user must know at once. */
function findOverridingFailure(state: RolloutState): ReturnType<typeof failureOutsideStep> {
  const { hold, hook } = state;
  if (hold === undefined || hook?.status !== 'failed') return failureOutsideStep(state);
  return failureOutsideStep(state) ?? { atMs: hold.startedAtMs, message: hook.message ?? 'its hook did not succeed' };
}

/** In order of precedence: a failed hook, a crash, a `pause` command, a Release, a step's pause, `paused` in the spec. */
function pauseOf(state: RolloutState): RolloutView['pause'] {
  if (state.closed) return undefined;
  if (state.aborted)
    return isAbortWithheld(state) ? { reason: 'PausedForWorlds', startedAtMs: state.aborted.atMs } : undefined;
  const failure = findOverridingFailure(state);
  if (failure) return { reason: 'PausedByStepBasedHook', startedAtMs: failure.atMs };
  if (state.hold) {
    const reason = state.hold.isLoss ? 'PausedByLostRun' : 'PausedByUser';
    return { reason, startedAtMs: state.hold.startedAtMs };
  }
  if (isAwaitingAdmission(state)) return { reason: 'PausedByRelease', startedAtMs: state.release!.sinceMs };
  if (state.pause) return { ...state.pause };
  if (state.userPausedSinceMs === undefined) return undefined;
  return { reason: 'PausedByUser', startedAtMs: state.userPausedSinceMs };
}

function deadlineOf(state: RolloutState): RolloutView['blocked'] {
  const { limitMs, exceededAtMs } = state.clock;
  if (limitMs === undefined || exceededAtMs === undefined || state.closed || state.aborted) return undefined;
  const message = `${stepLabel(state)} has waited longer than progressDeadlineSeconds ${limitMs / 1000} for its pods`;
  return { reason: 'ProgressDeadlineExceeded', message, sinceMs: exceededAtMs };
}

export const describeRollout = (state: RolloutState): string => toMessage(textOf(state));

const toMessage = ({ summary, cause = summary, hint }: RolloutText): string =>
  hint === undefined ? cause : `${cause}; ${hint}`;

function textOf(state: RolloutState): RolloutText {
  if (state.closed) return { summary: describeClosed(state) };
  if (isAbortWithheld(state))
    return {
      summary: describeWithheldAbort(
        hasReleasedOrdinals(state) ? undefined : state.fromRevision,
        state.safeguards?.keepsWorlds?.names,
        state.aborted?.because,
      ),
      hint: formatWorldsHint(rolloutCommand(state, 'retry'), rolloutCommand(state, 'abort')),
    };
  if (state.aborted) return { summary: describeAborted(state), hint: formatAbortHint(rolloutCommand(state, 'retry')) };
  const failure = findOverridingFailure(state);
  if (failure) return describeHookPause(state, stepLabel(state), failure);
  if (state.hold) return { summary: describeHold(state), hint: resumeHint(state) };
  if (isAtGate(state)) return describeGateWait(state);
  if (state.pause) return describePause(state, state.pause);
  const waits = describeWait(state);
  if (state.userPausedSinceMs === undefined) return { summary: waits };
  return { summary: `${waits}; no pod is updated while ${targetOf(state).paths.paused} is true` };
}

const stepLabel = (state: RolloutState) => (currentStep(state) ? `Step ${state.stepIndex}` : 'The final update');

const withoutPeriod = (text: string): string => text.replace(/\.$/, '');

function describeClosed({ closed, toRevision }: RolloutState): string {
  if (closed?.outcome === 'Completed') return `All pods are at ${toRevision}`;
  return `The rollout to ${toRevision} has ended: ${closed?.outcome}`;
}

/** The message of the run's failure. */
export function describeUnshipped({ toRevision, closed, aborted }: RolloutState): string {
  const abort = aborted?.because === undefined ? '' : `. It was aborted because ${withoutPeriod(aborted.because)}`;
  return `${closed?.outcome}: ${toRevision} did not ship, and ${closed?.reason}${abort}`;
}

function describeAborted(state: RolloutState): string {
  const back = state.reached
    ? `${hasReleasedOrdinals(state) ? 'the' : 'all'} pods are back at ${describeWayBack(state)}`
    : `pods are returning to ${describeWayBack(state)}`;
  const { because } = state.aborted ?? {};
  return `Aborted${because === undefined ? '' : ` because ${withoutPeriod(because)}`}: ${back}`;
}

export const describeWithheldAbort = (stable = 'an older revision', worlds = 'a world', failure = ''): string =>
  `Paused and not aborted, because ${stable} may not read what a newer revision wrote to ${worlds}. The failure: ${withoutPeriod(failure)}`;

function describeHold(state: RolloutState): string {
  const { startedAtMs, by, reason, isLoss } = state.hold!;
  if (isLoss) {
    const since = `at ${isoSeconds(startedAtMs)} because its workflow run was lost`;
    return `Held ${since}; resuming repeats step ${state.stepIndex}`;
  }
  const who = `Paused by ${by ?? 'a command'} at ${isoSeconds(startedAtMs)}${reason ? ` (${reason})` : ''}`;
  return `${who} while at step ${state.stepIndex}`;
}

export const describeRetry = ({ hasCrashed }: Pick<RolloutView, 'hasCrashed'>): string =>
  hasCrashed ? 'repeat the step' : 'run the hook again';

const describeHookPause = (
  state: RolloutState,
  subject: string,
  { atMs, message }: { atMs: number; message: string },
): RolloutText => ({
  ...describePausedSince(subject, atMs, `because ${withoutPeriod(message)}`),
  hint: `${describeRetry({ hasCrashed: state.crash && true })} with ${rolloutCommand(state, 'retry')}, skip it with ${rolloutCommand(state, 'skip')}, or roll back with ${rolloutCommand(state, 'abort')}`,
});

const describePausedSince = (subject: string, atMs: number, rest: string): RolloutText => ({
  summary: `${subject} is paused ${rest}`,
  cause: `${subject} is paused since ${isoSeconds(atMs)} ${rest}`,
});

function describePause(state: RolloutState, pause: NonNullable<RolloutState['pause']>): RolloutText {
  if (pause.reason === 'PausedByStepBasedHook') {
    const message = state.hook?.message ?? 'its hook did not succeed';
    return describeHookPause(state, `Step ${state.stepIndex}`, { atMs: pause.startedAtMs, message });
  }
  const step = `Step ${state.stepIndex}`;
  if (pause.endsAtMs !== undefined) return { summary: `${step} is paused until ${isoSeconds(pause.endsAtMs)}` };
  return { ...describePausedSince(step, pause.startedAtMs, 'until someone resumes it'), hint: resumeHint(state) };
}

function resumeHint(state: RolloutState): string {
  return `resume with ${rolloutCommand(state, 'resume')}, with ${rolloutSignal(state, 'resume')}, or with the annotation holdfast.dev/resume: ${resumeToken(state.toRevision, state.stepIndex)}`;
}

function describeWait(state: RolloutState): string {
  const step = currentStep(state);
  const missing = needsEvidence(state) ? state.evidence?.missing : undefined;
  if (missing !== undefined)
    return `${stepLabel(state)} is waiting for background hook ${state.safeguards?.backgroundHook?.templateName}: ${missing}`;
  if (state.beforeEdit) return `The edited steps go on once the pods at ${state.toRevision} are available and checked`;
  if (!step) return describeFinalUpdate(state);
  const at = `Step ${state.stepIndex}`;
  if (isHookWaitingForPods(state))
    return `${at} starts hook ${step.hook?.templateName} once the pods at ${state.toRevision} are available`;
  if (state.part === 'hook') return `${at} is waiting for hook ${step.hook?.templateName}${hookRunOf(state)}`;
  if (state.allowance.traffic)
    return `${at} is waiting for the pods at ${state.toRevision}, and for weight ${state.allowance.traffic.weight} to settle`;
  if (state.part === 'check') return `${at} ends once the pods at ${state.toRevision} are available and checked`;
  if (keepsAllOld(state.allowance)) return `${at} is waiting for all pods to be available at ${state.fromRevision}`;
  return `${at} is updating ${describeSplit(findSplitStep(state.steps, state.stepIndex) ?? {})} to ${state.toRevision}`;
}

function describeFinalUpdate(state: RolloutState): string {
  if (state.reached && state.reached.partition !== 0)
    return `${targetOf(state).paths.partition} keeps ${state.reached.partition} of the pods at an older revision`;
  if (state.rolledBack && hasReleasedOrdinals(state)) return `Updating the released zones to ${state.toRevision}`;
  // The rollout does not know whether the spec has a partition. Most have none.
  if (state.allowance.partition === 'spec') return `Updating pods to ${state.toRevision}`;
  return `Updating all pods to ${state.toRevision}`;
}

const hookRunOf = ({ hook }: RolloutState) => (hook?.hookRun ? ` (HookRun ${hook.hookRun})` : '');
