/** Queues the notes of a rollout, which the workflow writes to its history (docs/adr/0053). Mutates the state. */
import type { SentCommand } from '../audit/sender.ts';
import { quote } from '../audit/text.ts';
import { itemsOf } from '../util/plain-json.ts';
import type { Finished } from './messages.ts';
import { describePodChange, isPodChange, mergePodChanges, type PodChange } from './pod-changes.ts';
import type { PendingNote, RolloutState } from './state.ts';

/** The workflow takes the notes after each task, so only a flood of signals reaches this limit. */
const MAX_PENDING_NOTES = 200;
const MAX_MEASURED = 40;
/** How the sentences of `describeMeasured` begin. Any client can send `finished`, and must not write a command's note with it. */
const MEASURED = /^(metric `|other metrics: )/;

export function addNote(state: RolloutState, note: PendingNote | string): void {
  state.notes = [...(state.notes ?? []), typeof note === 'string' ? { text: note } : note].slice(-MAX_PENDING_NOTES);
}

/** Returns a state in which the command precedes the notes of its effects. */
export function withCommandNote(state: RolloutState, command: SentCommand, what?: string): RolloutState {
  const draft = { ...state };
  addNote(draft, { command, what });
  return draft;
}

/** A note costs a workflow task unless the run is closing, so a rollout without steps keeps those about pods until then. */
export const hasNotesToWrite = ({ notes = [], steps, closed }: RolloutState): boolean =>
  notes.some((note) => steps.length > 0 || closed !== undefined || !('pods' in note || 'newPods' in note));

/** `changes` come from a game workload, which knows its moves. */
export function notePodChanges(state: RolloutState, changes: unknown): void {
  for (const pods of mergePodChanges(itemsOf(changes).filter(isPodChange))) addNote(state, { pods });
}

/**
 * Has the pods listed: for their images, and for the new pods of a Deployment. Call it before the allowance changes. A step
 * that is cut short needs it even after it has reached its pods, because one may have been replaced and pulled its tag again.
 */
export function noteNewPods(state: RolloutState): void {
  const { revision } = state.allowance;
  const step = revision === state.toRevision && !state.aborted ? state.stepIndex : 'return';
  addNote(state, { newPods: { step, revision } });
}

export function describePods({ steps }: Pick<RolloutState, 'steps'>, pods: PodChange): string {
  if (pods.step === 'return') return `the return ${describePodChange(pods)}`;
  if (steps.length === 0) return `the rollout ${describePodChange(pods)}`;
  return `${pods.step < steps.length ? `step ${pods.step}` : 'after its steps, the rollout'} ${describePodChange(pods)}`;
}

/** `subject` is `step 2` or `background`. */
export function noteHookResult(
  state: RolloutState,
  subject: string,
  template: string | undefined,
  { phase = '', message, measured }: Partial<Finished>,
): void {
  const sentences = itemsOf(measured).filter((each): each is string => typeof each === 'string' && MEASURED.test(each));
  const outcome = phase === 'Running' ? 'succeeded in its latest measurements' : `is ${quote(phase, 20)}`;
  // The message of a failure repeats what was measured.
  const cause = sentences.length === 0 && typeof message === 'string' && message !== '' ? `: ${quote(message)}` : '';
  addNote(state, `${subject} hook ${quote(template ?? '')} ${outcome}${cause}`);
  for (const sentence of sentences.slice(0, MAX_MEASURED)) addNote(state, sentence);
}
