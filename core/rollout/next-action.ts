/** Derives from the state the next action that the rollout workflow has to perform. */

import { quote } from '../audit/text.ts';
import { findSplitStep, needsCanary } from './allowance.ts';
import { backgroundHookOf, isBackgroundCheckDue, isBackgroundRunDue } from './background-hook.ts';
import { type EvidenceRequest, findNextRead } from './evidence.ts';
import { isHookWaitingForPods } from './hook-step.ts';
import { exceedsAtMs } from './progress-deadline.ts';
import { isAtGate } from './release-gate.ts';
import { currentStep, isAbortWithheld, isPausedOutsideStep, type RolloutState, sendsAllowances } from './state.ts';
import { describeChange } from './step-parts.ts';
import { targetOf } from './target.ts';
import type { Allowance, BackgroundHook, CommandInput, RolloutResult, RolloutView } from './types.ts';

export type RolloutAction =
  | { act: 'allow'; sequence: number; allowance: Allowance; view: RolloutView }
  | { act: 'forward'; verb: 'retry' | 'skip'; message: CommandInput }
  | { act: 'cancel-hook-run'; hookRun: string }
  | {
      act: 'create-hook-run';
      stepIndex: number;
      attempt: number;
      stepsHash: string;
      template: string;
      isBeforeCanary: boolean;
    }
  | { act: 'create-background-run'; attempt: number; hook: BackgroundHook }
  | { act: 'check-background-run'; hookRun: string }
  | { act: 'read-evidence'; request: EvidenceRequest }
  | { act: 'close'; result: RolloutResult }
  /** Wait for a message, the step timer or `retry`. */
  | { act: 'wait'; retry?: Wait };

/**
 * Describes a timer. It keeps running while `key` is unchanged. Without `untilMs` it has no deadline. `summary` labels
 * it in the Temporal UI timeline.
 */
export interface Wait {
  key: string;
  untilMs?: number;
  summary: string;
}

/** A changed allowance comes first, because it may have to stop pod updates. */
export function nextAction(state: RolloutState, nowMs: number): RolloutAction {
  const { delivery } = state;
  if (mustSendAllowance(state)) {
    if (delivery && nowMs < delivery.retryAtMs) return { act: 'wait', retry: retryWait(state, delivery.retryAtMs) };
    return { act: 'allow', sequence: state.sequence, allowance: state.allowance, view: state.view };
  }
  const [forward] = state.forwards;
  if (forward) return { act: 'forward', ...forward };
  const [hookRun] = state.unwantedHookRuns;
  if (hookRun) return { act: 'cancel-hook-run', hookRun };
  if (state.closed) return state.callsInFlight > 0 ? { act: 'wait' } : { act: 'close', result: resultOf(state) };
  return backgroundAction(state) ?? createHookRunAction(state) ?? evidenceAction(state, nowMs);
}

const mustSendAllowance = (state: RolloutState): boolean =>
  sendsAllowances(state) && (state.sequence > state.sentSequence || state.delivery !== undefined);

function backgroundAction(state: RolloutState): RolloutAction | undefined {
  const hook = backgroundHookOf(state);
  if (hook === undefined || state.background === undefined) return undefined;
  const { attempt, hookRun } = state.background;
  if (isBackgroundRunDue(state)) return { act: 'create-background-run', attempt, hook };
  if (hookRun === undefined || !isBackgroundCheckDue(state)) return undefined;
  return { act: 'check-background-run', hookRun };
}

function createHookRunAction(state: RolloutState): RolloutAction | undefined {
  const template = currentStep(state)?.hook?.templateName;
  if (state.hook?.status !== 'wanted' || isPausedOutsideStep(state) || template === undefined) return undefined;
  if (isHookWaitingForPods(state)) return undefined;
  const { stepIndex, stepsHash } = state;
  return {
    act: 'create-hook-run',
    stepIndex,
    attempt: state.hook.attempt,
    stepsHash,
    template,
    isBeforeCanary: !needsCanary(state),
  };
}

function evidenceAction(state: RolloutState, nowMs: number): RolloutAction {
  const { request, dueAtMs: untilMs = 0 } = findNextRead(state) ?? {};
  if (request === undefined) return { act: 'wait' };
  if (untilMs <= nowMs) return { act: 'read-evidence', request };
  return { act: 'wait', retry: { key: `evidence ${untilMs}`, untilMs, summary: 'until the next check of the canary' } };
}

function resultOf(state: RolloutState): RolloutResult {
  const { number, fromRevision, toRevision, startedAtMs, closed, log } = state;
  const iso = (ms: number) => new Date(ms).toISOString();
  const endedAt = iso(closed!.atMs);
  return {
    outcome: closed!.outcome,
    number,
    fromRevision,
    toRevision,
    startedAt: iso(startedAtMs),
    endedAt,
    steps: log,
  };
}

const retryWait = (state: RolloutState, untilMs: number): Wait => ({
  key: `delivery ${state.delivery?.failures}`,
  untilMs,
  summary: `workflow ${state.workload} is not running; retry the signal`,
});

/** The timer for the current step. It fires at the end of a timed pause or at the progress deadline. */
export function stepWait(state: RolloutState): Wait | undefined {
  if (state.closed) return undefined;
  const key = `${state.stepIndex} ${state.part} ${state.partSinceMs} ${waitKind(state)}`;
  const untilMs = isPausedOutsideStep(state) ? undefined : (state.pause?.endsAtMs ?? exceedsAtMs(state));
  return { key, summary: timerSummary(state), ...(untilMs === undefined ? {} : { untilMs }) };
}

function waitKind(state: RolloutState): string {
  if (state.aborted) return `${isAbortWithheld(state) ? 'withheld' : 'aborted'} ${state.aborted.atMs}`;
  if (state.background?.failure) return `background hook failed ${state.background.failure.atMs}`;
  if (state.crash) return `crashed ${state.crash.atMs}`;
  if (state.hold) return `held ${state.hold.startedAtMs}`;
  if (isAtGate(state)) return `release ${state.release?.sinceMs}`;
  if (state.pause) return `paused ${state.pause.startedAtMs}`;
  return state.hook && !isHookWaitingForPods(state) ? `hook ${state.hook.attempt}` : 'pods';
}

function timerSummary(state: RolloutState): string {
  const at = currentStep(state) ? `step ${state.stepIndex}: ` : '';
  if (isAbortWithheld(state)) return `${at}paused instead of an abort`;
  if (state.aborted) return `aborted at step ${state.stepIndex}: back to ${state.fromRevision}`;
  if (state.background?.failure) return `${at}paused, the background hook failed`;
  if (state.crash) return `${at}paused, a canary pod crashed`;
  if (state.hold?.isLoss) return `${at}held because its workflow run was lost`;
  if (state.hold) return `${at}paused by ${state.hold.by ? quote(state.hold.by) : 'a command'}`;
  if (isAtGate(state)) return `waiting for release/${state.release?.name}`;
  if (state.pause?.reason === 'PausedByStepBasedHook') return `${at}paused, its hook failed`;
  if (state.pause)
    return state.pause.endsAtMs === undefined ? `${at}paused until resumed` : `${at}pause ${secondsOf(state)} s`;
  if (isHookWaitingForPods(state)) return `${at}before the hook`;
  if (state.part === 'hook') return `${at}hook ${currentStep(state)?.hook?.templateName}`;
  if (state.part === 'pause') return `${at}before the pause`;
  if (state.part === 'check') return `${at}check of the canary`;
  return `${at}${describePartition(state)}`;
}

const secondsOf = (state: RolloutState) => currentStep(state)?.pause?.durationSeconds;

function describePartition(state: RolloutState): string {
  const { partition, traffic } = state.allowance;
  if (traffic) return describeChange(traffic);
  const step = currentStep(state) && findSplitStep(state.steps, state.stepIndex);
  if (step !== undefined && step.partition === undefined) return describeChange(step);
  if (partition === 'spec') return `as far as ${targetOf(state).paths.partition} allows`;
  return partition === 0 ? 'all pods' : `partition ${partition}`;
}
