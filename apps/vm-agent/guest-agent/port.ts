/** The virtual serial port on which a guest can run qemu-guest-agent. scripts/launcher.sh creates its two FIFOs. */

import { randomInt } from 'node:crypto';
import { closeSync, readSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { parseJson } from '../../../core/util/parse-json.ts';
import { printable } from '../../../core/util/printable.ts';
import { truncateText } from '../../../core/util/truncate.ts';
import { AgentError, hasCode } from '../../agent-common/failure.ts';
import { openShared, writeToFifo } from '../files.ts';
import type { Monitor } from '../qemu/qmp.ts';

const NAME = 'guest-agent';
const TIMEOUT_MS = 10_000;
const POLL_MS = 10;
/** Room for 500 network interfaces, and for what an earlier command has left unread. */
const MAX_ANSWER_BYTES = 384 * 1024;
const MAX_ERROR_LENGTH = 200;
/** No JSON has this byte, so the guest agent drops whatever it has read of an earlier command. */
const RESET = Buffer.from([0xff]);

export const GUEST_AGENT_PORT = `virtserialport,chardev=${NAME},name=org.qemu.guest_agent.0`;

/** Unlike a socket, a FIFO lets the launcher's shell thaw a guest whose VM agent has died. */
export const guestAgentArguments = (runDirectory: string): string[] =>
  [
    ['-chardev', `pipe,id=${NAME},path=${join(runDirectory, NAME)}`],
    ['-device', 'virtio-serial-pci,addr=7,max_ports=2'],
    ['-device', GUEST_AGENT_PORT],
  ].flat();

/** The guest agent has answered with an error, so the command is over. After any other error, it may still run. */
export class GuestRefusal extends AgentError {
  constructor(command: string, text: unknown) {
    super('GuestAgentRefused', `qemu-guest-agent refuses ${command}: ${toPlainText(text)}`);
  }
}

/** For `catch`, because the guest's owner can block any command. */
export function unlessRefused(error: unknown): undefined {
  if (!(error instanceof GuestRefusal)) throw error;
}

const toPlainText = (text: unknown): string =>
  printable(truncateText(typeof text === 'string' ? text : '', MAX_ERROR_LENGTH));

export const badAnswer = (command: string, problem = 'gives an invalid answer to'): AgentError =>
  new AgentError('GuestAgentFailed', `qemu-guest-agent ${problem} ${command}`);

/** The guest writes the result, so it can be any JSON value. */
export type Execute = (command: string, args?: object, timeoutMs?: number) => Promise<unknown>;

export const fieldOf = (value: unknown, name: string): unknown => (value as Record<string, unknown> | null)?.[name];

export const itemsOf = (value: unknown): unknown[] => (Array.isArray(value) ? value : []);

export class GuestPort {
  readonly #path: string;
  readonly #qmp: Monitor;
  #needsReset = true;
  #isClosed = false;
  /** Allocated for the first answer, because the agents of most guests need none. */
  #buffer?: Buffer;

  constructor(runDirectory: string, qmp: Monitor) {
    this.#path = join(runDirectory, NAME);
    this.#qmp = qmp;
  }

  /** Asks only qemu, so a guest without the agent costs no timeout. @throws Error unless the guest agent can answer. */
  async requireListener(): Promise<void> {
    const devices = await this.#qmp.execute<{ label: string; 'frontend-open': boolean }[]>('query-chardev');
    const port = devices.find(({ label }) => label === NAME);
    if (!port)
      throw new AgentError(
        'NoGuestAgent',
        'The guest was booted without a port for qemu-guest-agent. Stop and start the VM to add one',
      );
    if (!port['frontend-open']) throw new AgentError('NoGuestAgent', 'The guest does not run qemu-guest-agent');
    const { running } = await this.#qmp.execute<{ running: boolean }>('query-status');
    if (!running) throw new Error('The guest is paused');
  }

  /** What the guest has written to all its disks. */
  async queryWrittenBytes(): Promise<number> {
    const devices = await this.#qmp.execute<{ stats: { wr_bytes: number } }[]>('query-blockstats');
    return devices.reduce((sum, { stats }) => sum + stats.wr_bytes, 0);
  }

  close(): void {
    this.#isClosed = true;
  }

  /** One command at a time. The guest agent runs them in order, even those that have timed out. */
  readonly execute: Execute = async (command, args, timeoutMs = TIMEOUT_MS) => {
    // The answer follows the echo of this number. What precedes it is left from an earlier command.
    const id = randomInt(2 ** 47, 2 ** 48);
    const requests = [
      { execute: 'guest-sync', arguments: { id } },
      { execute: command, arguments: args },
    ];
    const text = Buffer.from(requests.map((request) => `${JSON.stringify(request)}\n`).join(''));
    const data = this.#needsReset ? Buffer.concat([RESET, text]) : text;
    this.#needsReset = true;
    if (this.#isClosed || writeToFifo(`${this.#path}.in`, data) !== data.length)
      throw badAnswer(command, 'does not read');
    const answer = parseJson(await this.#readAnswer(command, id, timeoutMs));
    if (fieldOf(answer, 'return') === undefined && !fieldOf(answer, 'error')) throw badAnswer(command);
    this.#needsReset = false;
    if (fieldOf(answer, 'error')) throw new GuestRefusal(command, fieldOf(fieldOf(answer, 'error'), 'desc'));
    return fieldOf(answer, 'return');
  };

  /** Polls, and only while an answer is due, so a guest that floods the port blocks itself and costs no CPU time here. */
  async #readAnswer(command: string, id: number, timeoutMs: number): Promise<string> {
    this.#buffer ??= Buffer.allocUnsafeSlow(MAX_ANSWER_BYTES);
    const deadlineMs = performance.now() + timeoutMs;
    let length = 0;
    do {
      await delay(POLL_MS, undefined, { ref: false });
      const count = this.#read(this.#buffer.subarray(length));
      if (count === 0) throw badAnswer(command, 'has stopped during');
      if (count === undefined) continue;
      length += count;
      const answer = lineAfter(this.#buffer.subarray(0, length), String(id));
      if (answer !== undefined) return answer;
      if (length === MAX_ANSWER_BYTES) throw badAnswer(command, `sends over ${MAX_ANSWER_BYTES / 1024} KiB for`);
    } while (performance.now() < deadlineMs);
    throw badAnswer(command, `needs over ${timeoutMs / 1000} s for`);
  }

  /** Undefined if there is no data yet, and 0 if qemu has exited. A FIFO that stayed open would keep its data for the next boot. */
  #read(target: Buffer): number | undefined {
    const fifo = this.#isClosed ? undefined : openShared(`${this.#path}.out`);
    if (fifo === undefined) return 0;
    try {
      return readSync(fifo, target);
    } catch (error) {
      if (hasCode(error, 'EAGAIN')) return undefined;
      throw error;
    } finally {
      closeSync(fifo);
    }
  }
}

/** The line after the one that has `text`, once it is complete. */
function lineAfter(data: Buffer, text: string): string | undefined {
  const found = data.indexOf(text);
  const start = found < 0 ? 0 : data.indexOf('\n', found) + 1;
  const end = start === 0 ? -1 : data.indexOf('\n', start);
  return end < 0 ? undefined : data.toString('utf8', start, end);
}
