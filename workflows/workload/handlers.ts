/** Signal and update handlers of the workload. They only change the state, and the reconcile loop acts on it. */
import {
  ApplicationFailure,
  log,
  setDefaultSignalHandler,
  setDefaultUpdateHandler,
  setHandler,
  workflowInfo,
} from '@temporalio/workflow';
import type { HumanMessage } from '../../core/rollout/types.ts';
import {
  GATE_VERBS,
  type GateVerb,
  refuseGateWord,
  refuseIdleWord,
  takeGateWord,
} from '../../core/workload/hook-commands.ts';
import { notice, type WorkloadState } from '../../core/workload/state.ts';
import { takeAllowance } from '../../core/workload/state-updates.ts';
import { isAllow, isWake, readHumanMessage } from '../message-validation.ts';
import { allow, humanSignal, humanUpdate, wake } from '../messages.ts';

export interface WorkloadBox {
  state: WorkloadState;
  /** Cancels the waiting observation or the running wave, if there is one. */
  interrupt?: () => void;
}

const DESCRIPTIONS: Record<GateVerb, string> = {
  retry: 'Runs failed lifecycle hooks again; {by?, reason?, pod?}',
  skip: 'Lets pods proceed despite failed lifecycle hooks; {by?, reason?, pod?}',
  abort: 'Terminates running lifecycle hooks, which count as failed until retry or skip; {by?, reason?, pod?}',
};

/** Call before the first await. */
export function listen(context: WorkloadBox): void {
  setHandler(wake, (message: unknown) => onWake(context, message), {
    description: 'Reconcile request: the workload or its pods changed',
  });
  setHandler(allow, (message: unknown) => onAllow(context, message), {
    description: 'Sets how far the rollout allows pods to be updated',
  });
  for (const command of GATE_VERBS) registerCommand(context, command);
  setDefaultSignalHandler((name) => ignoreMessage(context, `unknown signal ${name}: ${usageHint()}`));
  setDefaultUpdateHandler((name) => {
    throw rejectionFailure(`unknown update ${name}: ${usageHint()}`);
  });
}

/** Users often send rollout commands to the workload by mistake. */
const usageHint = (): string =>
  `this workflow takes ${GATE_VERBS.join(', ')} for hooks of pods; what is for its rollout goes to ${workflowInfo().workflowId}/rollout`;

function registerCommand(context: WorkloadBox, command: GateVerb): void {
  const description = DESCRIPTIONS[command];
  setHandler(humanSignal(command), (message) => onCommandSignal(context, command, message), { description });
  setHandler(
    humanUpdate(command),
    (message) => applyHookCommand(context, command, requireValidCommand(context, command, message)),
    {
      description,
      validator: (message?: HumanMessage) => {
        requireValidCommand(context, command, message);
        const rejection = refuseIdleWord(context.state, command);
        if (rejection !== undefined) throw rejectionFailure(rejection);
      },
    },
  );
}

/** Returns the input, or the reason for rejecting it. */
function validateCommand({ state }: WorkloadBox, command: GateVerb, message: unknown): HumanMessage | string {
  const input = readHumanMessage(message);
  return typeof input === 'string' ? input : (refuseGateWord(state, command, input) ?? input);
}

/** @throws ApplicationFailure if the command is rejected. */
function requireValidCommand(context: WorkloadBox, command: GateVerb, message: unknown): HumanMessage {
  const input = validateCommand(context, command, message);
  if (typeof input === 'string') throw rejectionFailure(input);
  return input;
}

const rejectionFailure = (message: string) =>
  ApplicationFailure.create({ message, type: 'Refused', nonRetryable: true });

function onCommandSignal(context: WorkloadBox, command: GateVerb, message: unknown): void {
  const input = validateCommand(context, command, message);
  if (typeof input === 'string') ignoreMessage(context, `signal ${command} was refused: ${input}`);
  else applyHookCommand(context, command, input);
}

function applyHookCommand(context: WorkloadBox, command: GateVerb, message: HumanMessage): string {
  const response = takeGateWord(context.state, command, message, Date.now());
  reconcileNow(context);
  return response;
}

function onWake(context: WorkloadBox, message: unknown): void {
  context.state.signals += 1;
  context.state.isRung = true;
  if (!isWake(message) || message.reason !== 'resync') return;
  context.state.isResync = true;
  context.state.proof.isOutdated = true;
}

/** A new allowance interrupts the observation or wave, which used the old one. */
function onAllow(context: WorkloadBox, message: unknown): void {
  context.state.signals += 1;
  if (!isAllow(message)) ignoreMessage(context, 'a malformed message allow was ignored');
  else if (takeAllowance(context.state, message, Date.now())) reconcileNow(context);
}

function reconcileNow(context: WorkloadBox): void {
  context.state.isRung = true;
  context.interrupt?.();
}

function ignoreMessage(context: WorkloadBox, text: string): void {
  log.warn(text);
  notice(context.state, text);
}
