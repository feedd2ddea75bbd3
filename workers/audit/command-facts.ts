/** Finds the commands among the signals and updates of a history. Only there is the identity of their client. */

import type { Fact } from '../../core/audit/entry.ts';
import { toSentCommand } from '../../core/audit/sender.ts';
import { quote } from '../../core/audit/text.ts';
import { VM_COMMANDS } from '../../core/compute-node/commands.ts';
import { ROLLOUT_COMMANDS } from '../../core/rollout/types.ts';
import { fieldsOf } from '../../core/util/plain-json.ts';
import { decode, describeClient } from './event-facts.ts';
import type { HistoryEvent } from './types.ts';

const VERBS: ReadonlySet<string> = new Set([...ROLLOUT_COMMANDS, ...VM_COMMANDS]);

export interface ReceivedCommand {
  verb: string;
  input: unknown;
  client: string;
  /** Absent for a signal. */
  updateId?: string;
  rejection?: string;
}

export function readCommand(event: HistoryEvent): ReceivedCommand | undefined {
  const signal = event.workflowExecutionSignaledEventAttributes;
  // A rollout forwards commands about pods to its workload, and already has their entries.
  if (signal?.signalName && VERBS.has(signal.signalName) && !signal.externalWorkflowExecution?.workflowId)
    return { verb: signal.signalName, input: decode(signal.input?.payloads?.[0]), client: signal.identity ?? '' };
  const { meta, input } = event.workflowExecutionUpdateAcceptedEventAttributes?.acceptedRequest ?? {};
  if (!input?.name) return undefined;
  const updateId = meta?.updateId ?? '';
  return { verb: input.name, input: decode(input.args?.payloads?.[0]), client: meta?.identity ?? '', updateId };
}

/** A Release or a VM accepts an update before it knows whether it can follow it. */
export function readRejection(event: HistoryEvent): { updateId: string; message: string } | undefined {
  const { meta, outcome } = event.workflowExecutionUpdateCompletedEventAttributes ?? {};
  const result = fieldsOf(decode(outcome?.success?.payloads?.[0]));
  const message = result.accepted === false ? result.message : outcome?.failure?.message;
  return typeof message === 'string' ? { updateId: meta?.updateId ?? '', message } : undefined;
}

export const namesItsCommand = ({ input, updateId }: ReceivedCommand): boolean =>
  updateId !== undefined && fieldsOf(input).commandUid === updateId;

/** If the workflow takes notes, its own note has the sender and the reason. */
export function describeReceived(command: ReceivedCommand, hasNote: boolean): Fact {
  const { verb, input, client, updateId, rejection } = command;
  const { by, reason, pod } = toSentCommand(verb, hasNote ? undefined : input);
  const message = [
    `${updateId === undefined ? 'signal' : 'update'} ${verb}`,
    pod && ` for pod ${quote(pod)}`,
    ` from ${describeClient(client)}`,
    by && `, in the name of ${quote(by)} (not verified)`,
    reason && `: ${quote(reason)}`,
    rejection !== undefined && `; rejected: ${quote(rejection)}`,
  ];
  return { type: 'Command', message: message.filter(Boolean).join(''), client: client || undefined };
}
