/** Signal and update handlers of the workload. They only change the state, and the reconcile loop acts on it. */
import { setDefaultSignalHandler, setDefaultUpdateHandler, setHandler, workflowInfo } from '@temporalio/workflow';
import type { CommandInput } from '../../core/rollout/types.ts';
import { fieldsOf } from '../../core/util/plain-json.ts';
import {
  findHookCommandRejection,
  findNoOpRejection,
  HOOK_COMMANDS,
  type HookCommand,
  recordHookCommand,
} from '../../core/workload/hook-commands.ts';
import { queryMemoryOf, recordSequence } from '../../core/workload/memory.ts';
import { addWorkloadNotice } from '../../core/workload/state.ts';
import { recordAllowance } from '../../core/workload/state-updates.ts';
import { receiveCommand, toReason } from '../audit/commands.ts';
import { reportIgnoredSignal } from '../ignored-signals.ts';
import { answerMemoryQuery } from '../memory.ts';
import { isAllow, isWake, parseCommandInput } from '../message-validation.ts';
import { allow, commandSignal, commandUpdate, rejectionFailure, wake } from '../messages.ts';
import type { WorkloadContext } from './context.ts';

const DESCRIPTIONS: Record<HookCommand, string> = {
  retry: 'Runs failed lifecycle hooks again; {by?, reason?, pod?}',
  skip: 'Lets pods proceed despite failed lifecycle hooks; {by?, reason?, pod?}',
  abort: 'Terminates running lifecycle hooks, which count as failed until retry or skip; {by?, reason?, pod?}',
};

/** Call before the first await. */
export function registerHandlers(context: WorkloadContext): void {
  setHandler(wake, (message: unknown) => onWake(context, message), {
    description: 'Reconcile request: the workload or its pods changed',
  });
  setHandler(allow, (message: unknown) => onAllow(context, message), {
    description: 'Sets how far the rollout allows pods to be updated',
  });
  for (const command of HOOK_COMMANDS) registerCommand(context, command);
  answerMemoryQuery(() => queryMemoryOf(context.state));
  setDefaultSignalHandler((name) => ignoreMessage(context, `unknown signal ${name}: ${usageHint()}`));
  setDefaultUpdateHandler((name) => {
    throw rejectionFailure(`unknown update ${name}: ${usageHint()}`);
  });
}

/** Users often send rollout commands to the workload by mistake. */
const usageHint = (): string =>
  `this workflow takes ${HOOK_COMMANDS.join(', ')} for lifecycle hooks; send rollout commands to ${workflowInfo().workflowId}/rollout`;

function registerCommand(context: WorkloadContext, command: HookCommand): void {
  const description = DESCRIPTIONS[command];
  setHandler(commandSignal(command), (message) => onCommandSignal(context, command, message), { description });
  setHandler(
    commandUpdate(command),
    (message) => applyHookCommand(context, command, requireValidCommand(context, command, message), message),
    {
      description,
      validator: (message?: CommandInput) => {
        requireValidCommand(context, command, message);
        const rejection = findNoOpRejection(context.state, command);
        if (rejection !== undefined) throw rejectionFailure(rejection);
      },
    },
  );
}

/** Returns the input, or the reason for rejecting it. */
function validateCommand({ state }: WorkloadContext, command: HookCommand, message: unknown): CommandInput | string {
  const input = parseCommandInput(message);
  return typeof input === 'string' ? input : (findHookCommandRejection(state, command, input) ?? input);
}

/** @throws ApplicationFailure if the command is rejected. */
function requireValidCommand(context: WorkloadContext, command: HookCommand, message: unknown): CommandInput {
  const input = validateCommand(context, command, toReason(message));
  if (typeof input === 'string') throw rejectionFailure(input);
  return input;
}

function onCommandSignal(context: WorkloadContext, command: HookCommand, message: unknown): void {
  const input = validateCommand(context, command, toReason(message));
  if (typeof input === 'string') ignoreMessage(context, `signal ${command} was rejected: ${input}`);
  else applyHookCommand(context, command, input, message);
}

function applyHookCommand(
  context: WorkloadContext,
  command: HookCommand,
  input: CommandInput,
  message: unknown,
): string {
  const response = recordHookCommand(context.state, command, input, Date.now());
  context.commands.push({ ...receiveCommand(command, message), isForwarded: fieldsOf(message).isForwarded === true });
  recordSequence(context.state, 'command', Date.now());
  reconcileNow(context);
  return response;
}

function onWake(context: WorkloadContext, message: unknown): void {
  context.state.signals += 1;
  context.pending.requestReconcile();
  if (!isWake(message) || message.reason !== 'resync') return;
  context.pending.requestResync();
  context.state.dryRun.isOutdated = true;
  // The rollout may have been terminated, and `applyWaves` would keep updating pods under its last allowance.
  context.interrupt?.();
}

/** A new allowance interrupts the observation or wave, which used the old one. */
function onAllow(context: WorkloadContext, message: unknown): void {
  context.state.signals += 1;
  if (!isAllow(message)) ignoreMessage(context, 'a malformed message allow was ignored');
  else if (recordAllowance(context.state, message, Date.now())) reconcileNow(context);
}

function reconcileNow(context: WorkloadContext): void {
  context.pending.requestReconcile();
  context.interrupt?.();
}

/** `text` becomes a notice. Notices are in the status digest, so rewording one needs a new workflow version. */
function ignoreMessage(context: WorkloadContext, text: string): void {
  reportIgnoredSignal(text);
  addWorkloadNotice(context.state, text);
}
