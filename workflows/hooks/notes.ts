/** The notes of a HookRun. Most runs write them in the task that closes the workflow, where they cost no other task. */
import type { FinishedHookRun } from '../../activities/hooks/types.ts';
import { quote } from '../../core/audit/text.ts';
import { formatAge } from '../../core/util/age.ts';
import type { HookRunInput } from './start.ts';

export function listResultNotes(input: HookRunInput, result: FinishedHookRun): string[] {
  const { phase, message, measured = [], finishedAtMs, cutOff } = result;
  const why = phase === 'Successful' || message === '' ? '' : `: ${quote(message)}`;
  const deadline = cutOff === undefined ? '' : `: its deadline cuts off ${cutOff}`;
  return [...listCause(input), ...measured, `${describeEnd(input, phase, finishedAtMs)}${why}${deadline}`];
}

/** `measured` is from the last progress report, so later measurements may be missing. */
export const listDeletionNotes = (input: HookRunInput, measured: readonly string[], nowMs: number): string[] => [
  ...listCause(input),
  ...measured.map((sentence) => `last reported: ${sentence}`),
  describeEnd(input, 'Deleted without a result', nowMs),
];

/** The details have this too, but a run that continues another has no details. */
const listCause = ({ occasion }: HookRunInput): string[] => (occasion?.cause ? [`asked for by ${occasion.cause}`] : []);

function describeEnd({ name, occasion }: HookRunInput, outcome: string, atMs: number | undefined): string {
  const { subject = `HookRun ${quote(name)}`, createdAtMs } = occasion ?? {};
  const wait = createdAtMs === undefined || atMs === undefined ? '' : ` after ${formatAge(createdAtMs, atMs)}`;
  return `${outcome}${wait}, ${subject}`;
}
