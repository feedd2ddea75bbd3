/** Queues the power commands that arrive as signals and updates. */
import { setDefaultSignalHandler, setHandler } from '@temporalio/workflow';
import {
  POWER_COMMANDS,
  type PowerCommand,
  type PowerCommandName,
  type PowerCommandResult,
  parsePowerCommandInput,
} from '../../core/compute-node/commands.ts';
import { truncateText } from '../../core/util/truncate.ts';
import { powerUpdate } from './messages.ts';

export interface QueuedCommand {
  /** A string is the error for an invalid signal. */
  command: PowerCommand | string;
  resolve(result: PowerCommandResult): void;
}

/** Returns the queue, in order of arrival. Other signals must already have their handlers. */
export function receiveCommands(): QueuedCommand[] {
  const queue: QueuedCommand[] = [];
  let atMs = 0;
  const parse = (name: PowerCommandName, payload: unknown): PowerCommand | string => {
    const input = parsePowerCommandInput(payload);
    atMs = Math.max(atMs + 1, Date.now());
    return typeof input === 'string' ? `${name}: ${input}` : { ...input, name, atMs };
  };
  // One handler for all names keeps the order of signals that arrived before the first workflow task.
  setDefaultSignalHandler((signal, payload) => {
    const name = POWER_COMMANDS.find((each) => each === signal);
    const unknown = `Unknown signal "${truncateText(signal, 64)}": use ${POWER_COMMANDS.join(', ')}`;
    queue.push({ command: name === undefined ? unknown : parse(name, payload), resolve: () => undefined });
  });
  for (const name of POWER_COMMANDS) {
    const enqueue = (payload?: unknown): Promise<PowerCommandResult> =>
      new Promise((resolve) => queue.push({ command: parse(name, payload), resolve }));
    setHandler(powerUpdate(name), enqueue, { validator: validate });
  }
  return queue;
}

function validate(payload?: unknown): void {
  const input = parsePowerCommandInput(payload);
  if (typeof input === 'string') throw new Error(input);
}
