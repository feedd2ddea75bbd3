/**
 * Signal, update and query handlers of the rollout. They are synchronous, so an update's response describes the state
 * after the command. A rejected or malformed signal is shown in the UI and never fails the workflow.
 */
import {
  ApplicationFailure,
  CancellationScope,
  log,
  setDefaultSignalHandler,
  setDefaultUpdateHandler,
  setHandler,
} from '@temporalio/workflow';
import { applyHuman, noteRefusal } from '../../core/rollout/commands.ts';
import {
  applyBlocked,
  applyFinished,
  applyProgressed,
  applyReached,
  applySupersede,
} from '../../core/rollout/events.ts';
import { applyRevise } from '../../core/rollout/spec-changes.ts';
import type { RolloutState } from '../../core/rollout/state.ts';
import { HUMAN_VERBS, type HumanMessage, type HumanVerb } from '../../core/rollout/types.ts';
import {
  isBlocked,
  isFinished,
  isProgressed,
  isReached,
  isRevise,
  isSupersede,
  readHumanMessage,
} from '../message-validation.ts';
import { blocked, finished, humanSignal, humanUpdate, progressed, reached, revise, supersede } from '../messages.ts';
import { reportOf, rolloutState } from './query.ts';

/** `state` is replaced on every change, never mutated. */
export interface RolloutBox {
  state: RolloutState;
  /** An update changed the state after the last allowance was sent. */
  isAnswered?: boolean;
}

const DESCRIPTIONS: Record<HumanVerb, string> = {
  pause: 'Pauses the rollout; {by?, reason?, step?}',
  resume: 'Ends the current pause; {by?, reason?, step?}, rejected if step is not the current step',
  skip: 'Skips the hook or pause of the current step, or failed lifecycle hooks; {by?, reason?, step?, pod?}',
  retry: 'Runs failed hooks again, or restarts an aborted rollout; {by?, reason?, step?, pod?}',
  abort: 'Returns all pods to the stable revision; {by?, reason?, step?}',
  promote: 'Skips all remaining steps; {by?, reason?, step?}',
};

const KNOWN_COMMANDS = HUMAN_VERBS.join(', ');

/** Call before the first await. */
export function listen(context: RolloutBox): void {
  for (const command of HUMAN_VERBS) registerCommand(context, command);
  registerInternalSignals(context);
  setHandler(rolloutState, () => reportOf(context.state), { description: 'View, steps and step log of the rollout' });
  setDefaultSignalHandler((name) =>
    ignoreMessage(context, `unknown signal ${name}: this workflow takes ${KNOWN_COMMANDS}`),
  );
  setDefaultUpdateHandler((name) => {
    throw rejectionFailure(`unknown update ${name}: this workflow takes ${KNOWN_COMMANDS}`);
  });
}

/** `temporal workflow cancel` aborts the rollout. The workflow stays open for `retry`. */
export function turnCancelIntoAbort(context: RolloutBox): void {
  void CancellationScope.current().cancelRequested.catch(() =>
    onCommandSignal(context, 'abort', { by: 'temporal workflow cancel' }),
  );
}

function registerCommand(context: RolloutBox, command: HumanVerb): void {
  const description = DESCRIPTIONS[command];
  setHandler(humanSignal(command), (message) => onCommandSignal(context, command, message), { description });
  setHandler(humanUpdate(command), (message) => onCommandUpdate(context, command, message), {
    description,
    validator: (message?: HumanMessage) => {
      evaluateCommand(context, command, message);
    },
  });
}

function registerInternalSignals(context: RolloutBox): void {
  setHandler(reached, (message: unknown) => applyIfValid(context, 'reached', message, isReached, applyReached));
  setHandler(progressed, (message: unknown) =>
    applyIfValid(context, 'progressed', message, isProgressed, applyProgressed),
  );
  setHandler(blocked, (message: unknown) => applyIfValid(context, 'blocked', message, isBlocked, applyBlocked));
  setHandler(revise, (message: unknown) => applyIfValid(context, 'revise', message, isRevise, applyRevise));
  setHandler(supersede, (message: unknown) => applyIfValid(context, 'supersede', message, isSupersede, applySupersede));
  setHandler(finished, (message: unknown) => applyIfValid(context, 'finished', message, isFinished, applyFinished));
}

/** A signal has no response, so a rejection goes to the log and the current details. */
function onCommandSignal(context: RolloutBox, command: HumanVerb, message: unknown): void {
  try {
    context.state = evaluateCommand(context, command, message).state;
  } catch (error) {
    if (!(error instanceof ApplicationFailure)) throw error;
    ignoreMessage(context, `signal ${command} was rejected: ${error.message}`);
  }
}

function onCommandUpdate(context: RolloutBox, command: HumanVerb, message: unknown): string {
  const { state, answer } = evaluateCommand(context, command, message);
  context.state = state;
  context.isAnswered = true;
  return answer;
}

/** Does not change `context`. @throws ApplicationFailure if the command is rejected. */
function evaluateCommand(
  context: RolloutBox,
  command: HumanVerb,
  message: unknown,
): { state: RolloutState; answer: string } {
  const input = readHumanMessage(message);
  if (typeof input === 'string') throw rejectionFailure(input);
  const applied = applyHuman(context.state, command, input, Date.now());
  if ('refusal' in applied) throw rejectionFailure(applied.refusal);
  return applied;
}

const rejectionFailure = (message: string) =>
  ApplicationFailure.create({ message, type: 'Refused', nonRetryable: true });

type Apply<T> = (state: RolloutState, message: T, nowMs: number) => RolloutState;

function applyIfValid<T>(
  context: RolloutBox,
  name: string,
  message: unknown,
  isValid: (value: unknown) => value is T,
  apply: Apply<T>,
): void {
  if (isValid(message)) context.state = apply(context.state, message, Date.now());
  else ignoreMessage(context, `a malformed message ${name} was ignored`);
}

function ignoreMessage(context: RolloutBox, text: string): void {
  log.warn(text);
  context.state = noteRefusal(context.state, text, Date.now());
}
