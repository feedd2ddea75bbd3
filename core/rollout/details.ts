/** Renders the rollout's "current details" in the Temporal UI as Markdown. */

import { quote } from '../audit/text.ts';
import { isBackgroundEntry } from './background-hook.ts';
import { rolloutSignal } from './command-text.ts';
import { describePods } from './notes.ts';
import { isAtGate, isGateEntry } from './release-gate.ts';
import { currentStep, isAbortWithheld, isoSeconds, isRollback, type RolloutState } from './state.ts';
import { RESTART_ENTRY } from './step-log.ts';
import { changesCanary, describeChange } from './step-parts.ts';
import type { Step, StepLogEntry } from './types.ts';
import { describeRetry, phaseOf } from './view.ts';

/** The server allows 20,000 bytes. */
const MAX_DETAILS_LENGTH = 6_500;
const MAX_LOG_ENTRIES = 40;
const MAX_MESSAGE_LENGTH = 700;
const MAX_FIELD_LENGTH = 120;

export function renderRolloutDetails(state: RolloutState): string {
  const blocks = [
    `**${state.workload}** rollout ${state.number}: ${state.fromRevision} → ${state.toRevision}`,
    `**${phaseOf(state)}**: ${quote(state.view.cause ?? state.view.summary ?? '', MAX_MESSAGE_LENGTH)}`,
    ...blockedLines(state),
    ...commandLines(state),
    listSteps(state),
    ...podLines(state),
    ...noticeLines(state),
    listLog(state.log),
  ];
  // Whole lines are dropped, because the rest of a code span would be read as Markdown.
  const text = `${blocks.join('\n\n')}\n`;
  return text.slice(0, text.lastIndexOf('\n', MAX_DETAILS_LENGTH));
}

function blockedLines({ blocked, view }: RolloutState): string[] {
  const lines = blocked
    ? [
        `Blocked since ${isoSeconds(blocked.sinceMs)}: ${quote(blocked.message, MAX_MESSAGE_LENGTH)} (${quote(blocked.reason)}).`,
      ]
    : [];
  return view.blocked ? [...lines, `${view.blocked.message} (${view.blocked.reason}).`] : lines;
}

/** Each command names the revision and the step, so that it is rejected once the rollout has moved on. */
function commandLines(state: RolloutState): string[] {
  if (state.closed) return [];
  const commandFor = (name: string): string => rolloutSignal(state, name);
  if (isAbortWithheld(state))
    return [`To start again: ${commandFor('retry')}`, `To go back all the same: ${commandFor('abort')}`];
  if (state.aborted) return [`If the template was not at fault, to start again: ${commandFor('retry')}`];
  if (state.view.pause?.reason === 'PausedByStepBasedHook')
    return [`To ${describeRetry(state.view)}: ${commandFor('retry')}`, `To skip it: ${commandFor('skip')}`];
  if (state.hold || state.pause) return [`To resume: ${commandFor('resume')}`];
  if (isAtGate(state)) return [`To go on without the Release: ${commandFor('skip')}`];
  return [`To pause: ${commandFor('pause')}`, ...(isRollback(state) ? [] : [`To abort: ${commandFor('abort')}`])];
}

function listSteps(state: RolloutState): string {
  const items = [...state.steps.map(describeStep), 'all pods'].map((step, index) =>
    [`- step ${index}, ${step}`, stepStatus(state, index)].filter(Boolean).join(': '),
  );
  return ['Steps:', ...items].join('\n');
}

function describeStep({ hook, pause, ...change }: Step): string {
  const parts = [];
  if (changesCanary(change)) parts.push(describeChange(change));
  if (hook) parts.push(`hook ${quoteField(hook.templateName)}`);
  if (pause) parts.push(pause.durationSeconds === undefined ? 'pause' : `pause ${pause.durationSeconds} s`);
  return parts.join(', ');
}

function stepStatus(state: RolloutState, index: number): string {
  if (index < state.stepIndex || state.closed?.outcome === 'Completed') return describeEnd(state, index);
  if (index > state.stepIndex) return '';
  return currentStep(state) && !state.aborted ? `**now** (${state.part})` : '**now**';
}

/** Only the step's own entries count, and only those since the rollout last started again. */
function describeEnd({ log, steps, skipReason }: RolloutState, index: number): string {
  const attempt = log.slice(log.findLastIndex(({ what }) => what === RESTART_ENTRY) + 1);
  const isOwn = (entry: StepLogEntry): boolean =>
    entry.step === index && !isBackgroundEntry(entry) && !isGateEntry(entry);
  const outcomes = attempt.filter(isOwn).map(({ outcome }) => outcome);
  if (outcomes.lastIndexOf('failed') > outcomes.lastIndexOf('retried')) return 'skipped after a failure';
  const isPromoted = attempt.some(({ step, outcome }) => outcome === 'promoted' && step <= index);
  const isLeftOut = index < steps.length && (isPromoted || skipReason !== undefined);
  return isLeftOut || outcomes.includes('skipped') ? 'skipped' : 'done';
}

function listLog(log: StepLogEntry[]): string {
  const items = log.slice(-MAX_LOG_ENTRIES).map(({ step, what, startedAt, endedAt, outcome = 'open', by, reason }) => {
    const sender = `${by ? ` by ${quoteField(by)}` : ''}${reason ? `: ${quoteField(reason)}` : ''}`;
    const time = endedAt ? `${startedAt} to ${endedAt}` : `since ${startedAt}`;
    return `- step ${step}, ${quoteField(what)}: ${outcome}${sender} (${time})`;
  });
  return ['Log:', ...items].join('\n');
}

/** See `hasNotesToWrite`. */
const podLines = (state: RolloutState): string[] =>
  (state.notes ?? []).flatMap((note) => ('pods' in note ? `So far, ${describePods(state, note.pods)}.` : []));

const quoteField = (text: string): string => quote(text, MAX_FIELD_LENGTH);

function noticeLines({ notices }: RolloutState): string[] {
  if (notices.length === 0) return [];
  return [
    ['Ignored:', ...notices.map(({ atMs, text }) => `- ${isoSeconds(atMs)} ${quote(text, MAX_MESSAGE_LENGTH)}`)].join(
      '\n',
    ),
  ];
}
