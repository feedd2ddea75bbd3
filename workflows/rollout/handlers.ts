/**
 * Signal, update and query handlers of the rollout. They are synchronous, so an update's response describes the state
 * after the command. A rejected or malformed signal is shown in the UI and never fails the workflow.
 */

import {
  ApplicationFailure,
  CancellationScope,
  setDefaultSignalHandler,
  setDefaultUpdateHandler,
  setHandler,
} from '@temporalio/workflow';
import { memoryOf, sequenceOf } from '../../core/rollout/behind.ts';
import { applyCommand, recordIgnoredMessage } from '../../core/rollout/commands.ts';
import {
  applyBlocked,
  applyDeadlineExceeded,
  applyFinished,
  applyInterrupted,
  applyProgressed,
  applyReached,
  applySupersede,
} from '../../core/rollout/events.ts';
import { applyCrashed } from '../../core/rollout/evidence-events.ts';
import { applyMemberCommand, type MemberVerb } from '../../core/rollout/member-commands.ts';
import { withCommandNote } from '../../core/rollout/notes.ts';
import { applyRevise } from '../../core/rollout/spec-changes.ts';
import type { RolloutState } from '../../core/rollout/state.ts';
import { type CommandInput, ROLLOUT_COMMANDS, type RolloutCommand } from '../../core/rollout/types.ts';
import { receiveCommand, toReason } from '../audit/commands.ts';
import { reportIgnoredSignal } from '../ignored-signals.ts';
import { answerMemoryQuery } from '../memory.ts';
import {
  isBlocked,
  isCrashed,
  isDeadlineExceeded,
  isFinished,
  isInterrupted,
  isProgressed,
  isReached,
  isRevise,
  isSupersede,
  parseCommandInput,
} from '../message-validation.ts';
import {
  blocked,
  commandSignal,
  commandUpdate,
  crashed,
  deadlineExceeded,
  finished,
  interrupted,
  podsReady,
  progressed,
  rejectionFailure,
  revise,
  supersede,
} from '../messages.ts';
import type { RolloutContext } from './context.ts';
import { reportOf, rolloutState } from './query.ts';

const DESCRIPTIONS: Record<RolloutCommand, string> = {
  pause: 'Pauses the rollout; {by?, reason?, revision?, step?}',
  resume: 'Ends the current pause, but never passes a failure; {by?, reason?, revision?, step?}',
  skip: 'Skips the hook or pause of the current step, or failed lifecycle hooks; {by?, reason?, revision?, step?, pod?}',
  retry: 'Runs failed hooks again, or restarts an aborted rollout; {by?, reason?, revision?, step?, pod?}',
  abort: 'Returns all pods to the stable revision; {by?, reason?, revision?, step?}',
  promote: 'Skips all remaining steps; {by?, reason?, revision?, step?}',
};

/** Only Releases send these, as Commands that are bound to a revision. So they are not signals. */
const MEMBER_DESCRIPTIONS: Record<MemberVerb, string> = {
  admit: 'From a Release: lets the steps begin',
  confirm: 'From a Release: lets the updated rollout complete',
  abandon: 'From a Release: reports its deletion',
};

const isMemberVerb = (command: string): command is MemberVerb => command in MEMBER_DESCRIPTIONS;

const KNOWN_COMMANDS = ROLLOUT_COMMANDS.join(', ');

/** Call before the first await. */
export function registerHandlers(context: RolloutContext): void {
  for (const command of ROLLOUT_COMMANDS) registerCommand(context, command);
  for (const command of Object.keys(MEMBER_DESCRIPTIONS).filter(isMemberVerb))
    registerUpdate(context, command, MEMBER_DESCRIPTIONS[command]);
  registerInternalSignals(context);
  setHandler(rolloutState, () => reportOf(context.state), { description: 'View, steps and step log of the rollout' });
  answerMemoryQuery(() => ({ ...memoryOf(context.state), latest: sequenceOf(context.state) }));
  setDefaultSignalHandler((name) =>
    ignoreMessage(context, `unknown signal ${name}: this workflow takes ${KNOWN_COMMANDS}`),
  );
  setDefaultUpdateHandler((name) => {
    throw rejectionFailure(`unknown update ${name}: this workflow takes ${KNOWN_COMMANDS}`);
  });
}

/** `temporal workflow cancel` aborts the rollout. The workflow stays open for `retry`. */
export function turnCancelIntoAbort(context: RolloutContext): void {
  void CancellationScope.current().cancelRequested.catch(() =>
    onCommandSignal(context, 'abort', { by: 'temporal workflow cancel' }),
  );
}

function registerCommand(context: RolloutContext, command: RolloutCommand): void {
  const description = DESCRIPTIONS[command];
  setHandler(commandSignal(command), (message) => onCommandSignal(context, command, message), { description });
  registerUpdate(context, command, description);
}

function registerUpdate(context: RolloutContext, command: RolloutCommand | MemberVerb, description: string): void {
  setHandler(commandUpdate(command), (message) => onCommandUpdate(context, command, message), {
    description,
    validator: (message?: CommandInput) => {
      evaluateCommand(context, command, toReason(message));
    },
  });
}

function registerInternalSignals(context: RolloutContext): void {
  setHandler(podsReady, (message: unknown) => applyIfValid(context, 'podsReady', message, isReached, applyReached));
  setHandler(progressed, (message: unknown) =>
    applyIfValid(context, 'progressed', message, isProgressed, applyProgressed),
  );
  setHandler(blocked, (message: unknown) => applyIfValid(context, 'blocked', message, isBlocked, applyBlocked));
  setHandler(interrupted, (message: unknown) =>
    applyIfValid(context, 'interrupted', message, isInterrupted, applyInterrupted),
  );
  setHandler(deadlineExceeded, (message: unknown) =>
    applyIfValid(context, 'deadlineExceeded', message, isDeadlineExceeded, applyDeadlineExceeded),
  );
  setHandler(crashed, (message: unknown) => applyIfValid(context, 'crashed', message, isCrashed, applyCrashed));
  setHandler(revise, (message: unknown) =>
    applyIfValid(context, 'revise', message, isRevise, (...args) => applyRevise(...args, reportIgnoredSignal)),
  );
  setHandler(supersede, (message: unknown) => applyIfValid(context, 'supersede', message, isSupersede, applySupersede));
  setHandler(finished, (message: unknown) => applyIfValid(context, 'finished', message, isFinished, applyFinished));
}

/** A signal has no response, so a rejection goes to an event and the current details. */
function onCommandSignal(context: RolloutContext, command: RolloutCommand, message: unknown): void {
  try {
    context.state = evaluateCommand(context, command, toReason(message)).state;
  } catch (error) {
    if (!(error instanceof ApplicationFailure)) throw error;
    context.state = withCommandNote(context.state, receiveCommand(command, message), `rejected ${command}`);
    ignoreMessage(context, `signal ${command} was rejected: ${error.message}`);
  }
}

function onCommandUpdate(context: RolloutContext, command: RolloutCommand | MemberVerb, message: unknown): string {
  const { state, response } = evaluateCommand(context, command, toReason(message));
  context.state = state;
  context.hasUnsentUpdate = true;
  return response;
}

/** Does not change `context`. @throws ApplicationFailure if the command is rejected. */
function evaluateCommand(
  context: RolloutContext,
  command: RolloutCommand | MemberVerb,
  message: unknown,
): { state: RolloutState; response: string } {
  const input = parseCommandInput(message);
  if (typeof input === 'string') throw rejectionFailure(input);
  const state = withCommandNote(context.state, receiveCommand(command, message));
  const applied = isMemberVerb(command)
    ? applyMemberCommand(state, command, input, Date.now())
    : applyCommand(state, command, input, Date.now());
  if ('rejection' in applied) throw rejectionFailure(applied.rejection);
  return applied;
}

type Apply<T> = (state: RolloutState, message: T, nowMs: number) => RolloutState;

function applyIfValid<T>(
  context: RolloutContext,
  name: string,
  message: unknown,
  isValid: (value: unknown) => value is T,
  apply: Apply<T>,
): void {
  if (isValid(message)) context.state = apply(context.state, message, Date.now());
  else ignoreMessage(context, `a malformed message ${name} was ignored`);
}

function ignoreMessage(context: RolloutContext, text: string): void {
  reportIgnoredSignal(text);
  context.state = recordIgnoredMessage(context.state, text, Date.now());
}
