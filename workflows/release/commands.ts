/** Queues the user commands of a Release. The loop applies them one at a time, because each changes the stored status. */
import {
  CancellationScope,
  setDefaultSignalHandler,
  setDefaultUpdateHandler,
  setHandler,
  uuid4,
} from '@temporalio/workflow';
import type { ReleaseActivities } from '../../activities/release/types.ts';
import type { SentCommand } from '../../core/audit/sender.ts';
import type { ReleaseCommand } from '../../core/release/commands.ts';
import { ROLLOUT_COMMANDS, type RolloutCommand } from '../../core/rollout/types.ts';
import { receiveCommand, toReason } from '../audit/commands.ts';
import { reportIgnoredSignal } from '../ignored-signals.ts';
import { parseCommandInput } from '../message-validation.ts';
import { commandSignal, commandUpdate, rejectionFailure } from '../messages.ts';

export type CommandResult = Awaited<ReturnType<ReleaseActivities['applyReleaseCommand']>>;

export interface QueuedCommand {
  /** A string says why the message is malformed. Such a command is queued only for its note. */
  command: ReleaseCommand | string;
  sent: SentCommand;
  resolve(result: CommandResult): void;
}

interface Queue {
  commands: QueuedCommand[];
  /** Each command gets a later time than the one before, even within one workflow task. */
  lastAtMs: number;
}

const DESCRIPTIONS: Record<RolloutCommand, string> = {
  pause: 'Admits and confirms no further member until resume',
  resume: 'Ends a freeze or a pause, but never passes a failure',
  skip: 'Passes what the release waits for: a hook, a pause, a window, members or a cluster',
  retry: 'Runs a failed hook, failed members or an aborted stage again',
  abort: "Returns the stage's members to their stable revisions",
  promote: 'Skips the remaining hooks, pauses and windows',
};

const KNOWN_COMMANDS = ROLLOUT_COMMANDS.join(', ');

/** Call before the first await. */
export function registerCommands(commands: QueuedCommand[]): void {
  const queue: Queue = { commands, lastAtMs: 0 };
  for (const verb of ROLLOUT_COMMANDS) {
    const description = `${DESCRIPTIONS[verb]}; a reason as a string, or {by?, reason?, version?, stage?, step?, waitingFor?}, where stage is a name and step its index`;
    setHandler(commandSignal(verb), (message) => onSignal(queue, verb, message), { description });
    setHandler(commandUpdate(verb), (message) => onUpdate(queue, verb, message), { description });
  }
  setDefaultSignalHandler((name) =>
    reportIgnoredSignal(`unknown signal ${name}: this workflow takes ${KNOWN_COMMANDS}`),
  );
  setDefaultUpdateHandler((name) => {
    throw rejectionFailure(`unknown update ${name}: this workflow takes ${KNOWN_COMMANDS}`);
  });
  // As for a rollout. The workflow stays open for `retry`.
  void CancellationScope.current().cancelRequested.catch(() =>
    onSignal(queue, 'abort', { by: 'temporal workflow cancel' }),
  );
}

function enqueue(queue: Queue, verb: RolloutCommand, message: unknown): Promise<CommandResult> {
  const sent = receiveCommand(verb, message);
  const input = parseCommandInput(toReason(message));
  return new Promise((resolve) => {
    if (typeof input === 'string') return void queue.commands.push({ command: input, sent, resolve });
    queue.lastAtMs = Math.max(queue.lastAtMs + 1, Date.now());
    queue.commands.push({ command: { id: uuid4(), atMs: queue.lastAtMs, verb, input }, sent, resolve });
  });
}

/** A signal has no response, so a rejection goes to an event. */
async function onSignal(queue: Queue, verb: RolloutCommand, message: unknown): Promise<void> {
  const result = await enqueue(queue, verb, message);
  if ('rejection' in result) reportIgnoredSignal(`signal ${verb} was rejected: ${result.rejection}`);
}

async function onUpdate(queue: Queue, verb: RolloutCommand, message: unknown): Promise<string> {
  const result = await enqueue(queue, verb, message);
  if ('rejection' in result) throw rejectionFailure(result.rejection);
  return result.response;
}
