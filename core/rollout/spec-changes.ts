/**
 * Applies spec changes that do not start a new rollout: steps, safeguards, `paused`, the resume annotation and the
 * progress deadline.
 */

import { quote } from '../audit/text.ts';
import { canonicalJson } from '../util/canonical-json.ts';
import { withoutUndefined } from '../util/plain-json.ts';
import { advance, beginCheck, enterPart } from './advance.ts';
import { allowanceOf, mayGrow, namedOrdinalsOf, needsCanary, scheduleAllowSignal } from './allowance.ts';
import { resetBackgroundHook } from './background-hook.ts';
import { findResumeFailure, findUnnamedApproval } from './command-rejections.ts';
import { resumeToken } from './command-text.ts';
import { applyCommand, type CommandResult, recordIgnoredMessage } from './commands.ts';
import { followWorlds } from './exit-steps.ts';
import { dropHook } from './hook-step.ts';
import type { Revise } from './messages.ts';
import { addNote } from './notes.ts';
import { changeLimit } from './progress-deadline.ts';
import { followReleaseLabel } from './release-gate.ts';
import { copyState, isPaused as isAtPause, type RolloutState, skipsSteps } from './state.ts';
import { addNotice, closeAllEntries, closeEntry, holdEntry, openEntry } from './step-log.ts';
import { targetOf } from './target.ts';
import type { Safeguards, Step } from './types.ts';

const userPauseEntry = (state: RolloutState): string => `pause by ${targetOf(state).paths.paused}`;
const MAX_CONSUMED_TOKENS = 20;

type Warn = (text: string) => void;

/**
 * Always sends the allowance again, because a workload that lost its state uses `revise` to request it. Clearing
 * `paused`, or a resume annotation for the current step, acts like the `resume` command. An edit gets no response, so
 * `warn` is told if a failure stops it.
 */
export function applyRevise(state: RolloutState, change: Revise, nowMs: number, warn?: Warn): RolloutState {
  const draft = copyState(state);
  draft.messages += 1;
  if (draft.closed) return draft;
  editChangeCause(draft, change.changeCause);
  editSafeguards(draft, change.safeguards, nowMs);
  if (change.steps && change.stepsHash !== draft.stepsHash) editSteps(draft, change, nowMs);
  setUserPause(draft, change.pausedByUser, nowMs);
  if (change.progressDeadlineSeconds !== undefined) changeLimit(draft, change.progressDeadlineSeconds, nowMs);
  scheduleAllowSignal(draft, nowMs);
  advance(draft, nowMs);
  const isLifted =
    (change.pauseLifted === true && !draft.background?.failure) || isCurrentPause(draft, change.liftedPause);
  const isUnpaused = isLifted || (state.userPausedSinceMs !== undefined && !change.pausedByUser);
  const unnamed = isLifted && isAtPause(draft) ? findUnnamedApproval(draft, 'resume', {}) : undefined;
  const edit = `clearing ${targetOf(draft).paths.paused}`;
  const refused = isUnpaused ? refuseEdit(draft, edit, nowMs, warn, unnamed) : undefined;
  const lifted = refused ?? (isLifted ? resumeBy(draft, 'spec.updateStrategy.paused', nowMs) : draft);
  return consumeResumeToken(lifted, change.resumeToken, nowMs, warn);
}

/** Undefined unless a failure or `other` keeps the edit from resuming the rollout. */
function refuseEdit(
  state: RolloutState,
  edit: string,
  nowMs: number,
  warn?: Warn,
  other?: string,
): RolloutState | undefined {
  const failure = findResumeFailure(state) ?? other;
  if (failure === undefined) return undefined;
  const text = `${edit} did not resume the rollout. ${failure}`;
  warn?.(text);
  return recordIgnoredMessage(state, text, nowMs);
}

/** `kubectl annotate` usually follows `kubectl set image`, when the run's details are already written. */
function editChangeCause(draft: RolloutState, cause: string | undefined): void {
  if (typeof cause !== 'string' || cause === draft.changeCause) return;
  draft.changeCause = cause;
  addNote(draft, `the change cause is now ${quote(cause)}`);
}

/** An edited background hook starts again, and a removed one ends. Both clear its failure. */
function editSafeguards(draft: RolloutState, safeguards: Safeguards | undefined, nowMs: number): void {
  if (safeguards?.backgroundHook?.hash !== draft.safeguards?.backgroundHook?.hash) {
    addNote(draft, 'the background hook was edited');
    resetBackgroundHook(draft, 'superseded', nowMs, { reason: 'the background hook was edited' });
  }
  const keptWorlds = draft.safeguards?.keepsWorlds;
  if (safeguards) draft.safeguards = safeguards;
  else delete draft.safeguards;
  followWorlds(draft, keptWorlds, nowMs);
  followReleaseLabel(draft, nowMs);
}

/**
 * Continues at the current step or at the first changed step, whichever is earlier. An unchanged step keeps its state.
 */
function editSteps(draft: RolloutState, { steps = [], stepsHash = '' }: Revise, nowMs: number): void {
  const differs = firstDifference(draft.steps, steps);
  const stepIndex = skipsSteps(draft) ? steps.length : Math.min(draft.stepIndex, differs);
  const isSameStep = stepIndex === draft.stepIndex && stepIndex < differs;
  draft.stepsHash = stepsHash;
  const next = stepIndex < steps.length ? `at step ${stepIndex}` : 'with the remaining pods';
  addNote(draft, `the steps were edited, and the rollout goes on ${next}`);
  if (!isSameStep && !draft.aborted) abandonStep(draft, nowMs);
  const isJudging = draft.part !== 'partition' && needsCanary(draft);
  draft.steps = steps;
  if (draft.aborted) draft.stepIndex = stepIndex;
  if (draft.aborted || isSameStep) return;
  enterPart(draft, stepIndex, 'partition', nowMs);
  // Deleting a pause must not let the canary grow unchecked.
  if (!isJudging || !mayGrow(draft.allowance, allowanceOf(draft))) return;
  beginCheck(draft, nowMs);
  const { partition, canaryPods, traffic } = draft.allowance;
  // The edit may be the correction of an ordinal that no longer exists, so the check must not demand each one.
  const named = namedOrdinalsOf(draft.allowance);
  draft.beforeEdit = withoutUndefined({
    partition,
    canaryPods,
    earlierOrdinals: named.length > 0 ? named : undefined,
    traffic,
  });
}

/** Returns Infinity for equal lists. */
export function firstDifference(before: Step[], after: Step[]): number {
  const index = before.findIndex((step, at) => canonicalJson(step) !== canonicalJson(after[at] ?? null));
  if (index >= 0) return index;
  return after.length > before.length ? before.length : Number.POSITIVE_INFINITY;
}

/** Ends the current step's waits. A `pause` command stays in effect. */
function abandonStep(draft: RolloutState, nowMs: number): void {
  const { hold } = draft;
  closeAllEntries(draft, 'superseded', nowMs, { reason: 'the steps were edited' });
  if (hold) openEntry(draft, holdEntry(hold), nowMs, hold);
  dropHook(draft);
}

function setUserPause(draft: RolloutState, isPaused: boolean, nowMs: number): void {
  if (isPaused === (draft.userPausedSinceMs !== undefined)) return;
  addNote(draft, `${targetOf(draft).paths.paused} was set to ${isPaused}`);
  if (isPaused) {
    draft.userPausedSinceMs = nowMs;
    openEntry(draft, userPauseEntry(draft), nowMs);
  } else {
    delete draft.userPausedSinceMs;
    closeEntry(draft, userPauseEntry(draft), 'resumed', nowMs);
  }
}

/** A `pause` command is never written to the spec, so a spec change cannot end it. */
function isCurrentPause({ stepIndex, pause, hold, background }: RolloutState, lifted: Revise['liftedPause']): boolean {
  const startedAtMs = background?.failure?.atMs ?? pause?.startedAtMs;
  return hold === undefined && lifted?.step === stepIndex && lifted.startedAtMs === startedAtMs;
}

/** Ignores a rejection, because `paused` may change while the rollout is not at a pause. */
function resumeBy(state: RolloutState, by: string, nowMs: number): RolloutState {
  const applied = resumeByEdit(state, by, nowMs);
  return 'state' in applied ? applied.state : state;
}

function resumeByEdit(state: RolloutState, by: string, nowMs: number): CommandResult {
  const draft = { ...state };
  addNote(draft, `resume by an edit of ${by}`);
  return applyCommand(draft, 'resume', { by, revision: state.toRevision, step: state.stepIndex }, nowMs);
}

/**
 * The annotation is observed repeatedly, but each value acts once. Removing the annotation forgets the consumed values.
 */
function consumeResumeToken(state: RolloutState, token: string | undefined, nowMs: number, warn?: Warn): RolloutState {
  if (token === undefined) return state.consumedTokens.length === 0 ? state : changeTokens(state, [], nowMs);
  if (state.consumedTokens.includes(token)) return state;
  const applied = resumeByToken(state, token, nowMs, warn);
  if ('state' in applied)
    return changeTokens(applied.state, [...state.consumedTokens, token].slice(-MAX_CONSUMED_TOKENS), nowMs);
  const draft = copyState(state);
  addNotice(draft, `annotation holdfast.dev/resume: ${token} is ignored: ${applied.rejection}`, nowMs);
  return draft;
}

function resumeByToken(state: RolloutState, token: string, nowMs: number, warn?: Warn): CommandResult {
  const expected = resumeToken(state.toRevision, state.stepIndex);
  if (token !== expected) return { rejection: `the value for the current step is ${expected}` };
  // A refused value is consumed too. It would otherwise end the pause that follows a `retry`.
  const refused = refuseEdit(state, 'the annotation holdfast.dev/resume', nowMs, warn);
  return refused ? { state: refused, response: '' } : resumeByEdit(state, 'annotation holdfast.dev/resume', nowMs);
}

function changeTokens(state: RolloutState, consumedTokens: string[], nowMs: number): RolloutState {
  const draft = copyState(state);
  draft.consumedTokens = consumedTokens;
  advance(draft, nowMs);
  return draft;
}
