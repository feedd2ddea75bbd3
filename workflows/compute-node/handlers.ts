/** Queues the commands that arrive as signals and updates. */
import { setDefaultSignalHandler, setHandler } from '@temporalio/workflow';
import type { SentCommand } from '../../core/audit/sender.ts';
import {
  type PowerCommandResult,
  parseMigrationCommandInput,
  parsePowerCommandInput,
  parseRecoverCommandInput,
  parseRestoreCommandInput,
  VM_COMMANDS,
  type VmCommand,
} from '../../core/compute-node/commands.ts';
import { truncateText } from '../../core/util/truncate.ts';
import { receiveCommand, toReason } from '../audit/commands.ts';
import { commandUpdate } from './messages.ts';

type Name = VmCommand['name'];

export interface QueuedCommand {
  /** A string is the error for an invalid signal. */
  command: VmCommand | string;
  sent: SentCommand;
  resolve(result: PowerCommandResult): void;
}

/** Returns the queue, in order of arrival. Other signals must already have their handlers. */
export function receiveCommands(): QueuedCommand[] {
  const queue: QueuedCommand[] = [];
  let atMs = 0;
  const parse = (name: Name, payload: unknown): VmCommand | string => {
    const input = parseInput(name, toReason(payload));
    atMs = Math.max(atMs + 1, Date.now());
    return typeof input === 'string' ? `${name}: ${input}` : ({ ...input, name, atMs } as VmCommand);
  };
  // One handler for all names keeps the order of signals that arrived before the first workflow task.
  setDefaultSignalHandler((signal, payload) => {
    const name = VM_COMMANDS.find((each) => each === signal);
    const unknown = `Unknown signal "${truncateText(signal, 64)}": use ${VM_COMMANDS.join(', ')}`;
    const command = name === undefined ? unknown : parse(name, payload);
    queue.push({ command, sent: receiveCommand(signal, payload), resolve: () => undefined });
  });
  for (const name of VM_COMMANDS) {
    const enqueue = (payload?: unknown): Promise<PowerCommandResult> => {
      const sent = receiveCommand(name, payload);
      return new Promise((resolve) => queue.push({ command: parse(name, payload), sent, resolve }));
    };
    setHandler(commandUpdate(name), enqueue, { validator: (payload?: unknown) => validate(name, payload) });
  }
  return queue;
}

function parseInput(name: Name, payload: unknown): object | string {
  if (name === 'recover') return parseRecoverCommandInput(payload);
  if (name === 'restore' || name === 'undoRestore' || name === 'abort' || name === 'retry')
    return parseRestoreCommandInput(name, payload);
  return name === 'migrate' || name === 'abortMigration'
    ? parseMigrationCommandInput(name, payload)
    : parsePowerCommandInput(payload);
}

function validate(name: Name, payload: unknown): void {
  const input = parseInput(name, toReason(payload));
  if (typeof input === 'string') throw new Error(input);
}
