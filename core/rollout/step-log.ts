/**
 * Opens and closes entries of the step log. Mutates the state.
 * Entry names (`what`) must not be reworded: open entries of a running workflow are found by name, and scripts read the
 * names from JSON output.
 */
import type { RolloutState } from './state.ts';
import type { CommandInput, StepLogEntry } from './types.ts';

/** A script may pause and resume for days. Beyond this limit the oldest entries are dropped, except the first. */
const MAX_ENTRIES = 400;
const MAX_NOTICES = 8;

export const CRASH_ENTRY = 'pause after a crash';
export const RESTART_ENTRY = 'start again';

type Outcome = NonNullable<StepLogEntry['outcome']>;

const iso = (ms: number) => new Date(ms).toISOString();

/** Adds an open entry for the current step. */
export function openEntry(state: RolloutState, what: string, nowMs: number, message: CommandInput = {}): void {
  if (state.log.length >= MAX_ENTRIES) state.log.splice(1, 1);
  state.log.push({ step: state.stepIndex, what, startedAt: iso(nowMs), ...attribution(message) });
}

/** Adds an open entry unless the same one is open already. */
export function ensureEntry(state: RolloutState, what: string, nowMs: number): void {
  if (!findOpen(state, what)) openEntry(state, what, nowMs);
}

/** Does nothing if no entry named `what` is open. */
export function closeEntry(
  state: RolloutState,
  what: string,
  outcome: Outcome,
  nowMs: number,
  message: CommandInput = {},
): void {
  const entry = findOpen(state, what);
  if (entry) end(entry, outcome, nowMs, message);
}

export function closeAllEntries(
  state: RolloutState,
  outcome: Outcome,
  nowMs: number,
  message: CommandInput = {},
): void {
  for (const entry of state.log) if (!entry.endedAt) end(entry, outcome, nowMs, message);
}

export function addNotice(state: RolloutState, text: string, nowMs: number): void {
  state.notices = [...state.notices, { atMs: nowMs, text: text.slice(0, 300) }].slice(-MAX_NOTICES);
}

function findOpen(state: RolloutState, what: string): StepLogEntry | undefined {
  return state.log.findLast((entry) => entry.what === what && entry.endedAt === undefined);
}

function end(entry: StepLogEntry, outcome: Outcome, nowMs: number, message: CommandInput): void {
  // The Command that opened the entry does not vouch for the user who ends it.
  if (message.by !== undefined) delete entry.commandUid;
  Object.assign(entry, { endedAt: iso(nowMs), outcome, ...attribution(message) });
}

function attribution({ by, commandUid, reason }: CommandInput): Pick<StepLogEntry, 'by' | 'commandUid' | 'reason'> {
  return {
    ...(by === undefined ? {} : { by }),
    ...(commandUid === undefined ? {} : { commandUid }),
    ...(reason === undefined ? {} : { reason }),
  };
}

export const holdEntry = ({ isLoss }: NonNullable<RolloutState['hold']>): string =>
  isLoss ? 'hold after the run was lost' : 'pause by message';
