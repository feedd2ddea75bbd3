/** Reducers for the activity that reads the evidence, and for the signal `crashed`. Each returns a new state. */
import { quote } from '../audit/text.ts';
import type { Crash } from '../pods/crash.ts';
import { TIMESTAMP_RESOLUTION_MS } from '../util/timestamps.ts';
import { advance, leavePart } from './advance.ts';
import { backgroundHookOf, endBackgroundHook, recordBackgroundResult } from './background-hook.ts';
import { type EvidenceRequest, evidenceKeyOf, needsEvidence } from './evidence.ts';
import { abortRollout } from './exit-steps.ts';
import type { Crashed, Evidence } from './messages.ts';
import { addNote, noteHookResult } from './notes.ts';
import { findAbortSetting } from './safeguards.ts';
import { copyState, isPastSteps, type RolloutState } from './state.ts';
import { CRASH_ENTRY, openEntry } from './step-log.ts';

export const applyEvidenceRequested = (state: RolloutState): RolloutState => ({
  ...state,
  isReadingEvidence: true,
  callsInFlight: state.callsInFlight + 1,
});

export function applyEvidence(
  state: RolloutState,
  { key, hookRun }: EvidenceRequest,
  { crash, hook = {}, missing }: Evidence,
  nowMs: number,
): RolloutState {
  const draft = copyState(state);
  draft.callsInFlight -= 1;
  delete draft.isReadingEvidence;
  if (crash) recordCrash(draft, crash, nowMs);
  if (draft.background?.hookRun === hookRun) recordBackgroundResult(draft, hook, nowMs);
  if (needsEvidence(draft) && key === evidenceKeyOf(state)) {
    if (missing === undefined && draft.reached) pass(draft, hook, nowMs);
    else draft.evidence = { key, readAtMs: nowMs, ...(missing && { missing }) };
  }
  advance(draft, nowMs);
  return draft;
}

function pass(draft: RolloutState, hook: NonNullable<Evidence['hook']>, nowMs: number): void {
  const subject = draft.part === 'check' ? `step ${draft.stepIndex}: background` : 'background';
  if (draft.background?.status === 'running')
    noteHookResult(draft, subject, backgroundHookOf(draft)?.templateName, { ...hook, phase: 'Running' });
  if (draft.part === 'check') leavePart(draft, nowMs);
  else endBackgroundHook(draft, 'done', nowMs);
}

/** A crashed pod may be gone by the end of the step, as in a fleet. So the leader reports each crash at once. */
export function applyCrashed(state: RolloutState, { revision, ...crash }: Crashed, nowMs: number): RolloutState {
  const draft = copyState(state);
  draft.messages += 1;
  if (revision === draft.toRevision) recordCrash(draft, crash, nowMs);
  advance(draft, nowMs);
  return draft;
}

function recordCrash(draft: RolloutState, { message, endedAtMs }: Crash, nowMs: number): void {
  const { crash, aborted, closed, ignoresCrashes, movesSinceMs = 0, retriedCrashAtMs = 0 } = draft;
  if (crash || aborted || closed || ignoresCrashes || isPastSteps(draft)) return;
  if (endedAtMs <= Math.max(movesSinceMs - TIMESTAMP_RESOLUTION_MS, retriedCrashAtMs)) return;
  const because = message.slice(0, 500);
  // Whoever has asked for any automatic abort is not waiting to decide about a pause.
  const by = findAbortSetting({ ...draft.safeguards, steps: draft.steps, backgroundHook: backgroundHookOf(draft) });
  if (by !== undefined) {
    abortRollout(draft, { by, reason: because }, nowMs, because);
    return;
  }
  draft.crash = { message: because, atMs: nowMs, endedAtMs };
  addNote(draft, `step ${draft.stepIndex} is paused, because ${quote(because, 280)}`);
  openEntry(draft, CRASH_ENTRY, nowMs, { reason: because });
}
