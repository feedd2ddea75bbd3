/**
 * Keeps a list of the TCP connections of a guest in Nat mode, and resets them when a migration has changed its address.
 *
 * A reset needs the exact sequence number, which only the two ends know. So the agent repeats the handshake segment that
 * an end once got. Connection trackers pass that on whatever its numbers, and the end answers with an ACK (RFC 5961).
 * The ACK reaches a network stack without the connection, which sends the reset. A working connection is not harmed.
 */
import { createSocket, type Socket } from 'node:dgram';
import { once } from 'node:events';
import { connect } from 'node:net';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { messageOf } from '../../agent-common/failure.ts';
import { log } from '../../agent-common/log.ts';
import { readShared, writeAtomically } from '../files.ts';
import { HANDSHAKE_SOURCES, NOTICE, NOTICE_ENDPOINT, RULES_ADDRESS } from './connection-rules.ts';

type End = keyof typeof HANDSHAKE_SOURCES;

/** In the run directory, for the next agent. */
const LIST_FILE = 'connections';
const SAVE_DELAY_MS = 1000;
/** The oldest one is forgotten, because connections can end without a segment. */
const MAX_CONNECTIONS = 16_384;
/**
 * A list is the concatenation of its entries. Each has the peer's address, the peer's port and the guest's port in
 * hexadecimal, and then `<` if the peer opened the connection, or `>` if the guest did.
 */
const ENTRY = /[0-9a-f]{16}[<>]/g;
export const MAX_LIST_LENGTH: number = MAX_CONNECTIONS * 17;
const SYN = 0x02;

/** A segment can be lost. Linux answers one in 500 ms for each connection. */
const ROUNDS = 2;
const ROUND_MS = 600;
/** Fits into the queue of a neighbor that ARP has not found yet. */
const BATCH_SIZE = 64;

const entriesOf = (list: string): string[] => list.slice(0, MAX_LIST_LENGTH).match(ENTRY) ?? [];

export class GuestConnections {
  readonly #socket: Socket;
  readonly #path: string;
  readonly #entries: Set<string>;
  readonly #resets: Partial<Record<End, Promise<void>>> = {};
  #saveTimer?: NodeJS.Timeout;

  private constructor(socket: Socket, path: string) {
    this.#socket = socket;
    this.#path = path;
    this.#entries = new Set(entriesOf(readShared(path)?.toString() ?? ''));
    socket.on('message', (notice) => this.#record(notice));
    socket.on('error', (error) => log('connection list error', { error: error.message }));
  }

  /** Undefined in a pod without the rules, which not every kernel can load. */
  static async open(runDirectory: string): Promise<GuestConnections | undefined> {
    const socket = createSocket({ type: 'udp4', recvBufferSize: 2 ** 22 });
    try {
      await once(socket.bind(NOTICE_ENDPOINT), 'listening');
      return new GuestConnections(socket, join(runDirectory, LIST_FILE));
    } catch (error) {
      socket.close();
      log('a migration from this pod will not reset connections', { error: messageOf(error) });
      return undefined;
    }
  }

  list(): string {
    return [...this.#entries].join('');
  }

  /** Only for a pod that its guest has left, because no TCP segment reaches the guest afterwards. */
  resetPeers(): void {
    this.#resets.peer ??= new Promise((resolve) => {
      this.#socket.send('vacated', NOTICE_ENDPOINT.port, RULES_ADDRESS, resolve);
    }).then(() => repeatHandshakes([...this.#entries], 'peer'));
  }

  /** `list` is from the pod that the guest has left. The peers send the resets, because they do not know the new address. */
  resetInGuest(list: string): void {
    this.#resets.guest ??= repeatHandshakes(entriesOf(list), 'guest');
  }

  /** Waits for the resets, because the pod's address goes when the agent has exited. */
  async close(): Promise<void> {
    await Promise.all(Object.values(this.#resets));
    await this.#socket[Symbol.asyncDispose]();
    this.#save();
  }

  #record(notice: Buffer): void {
    if (notice.length !== NOTICE.bytes) return;
    const hex = (offset: number, bytes: number): string => notice.toString('hex', offset, offset + bytes);
    const isFromGuest = notice[NOTICE.isFromGuest] === 1;
    const [from, to] = [hex(NOTICE.sourcePort, 2), hex(NOTICE.destinationPort, 2)];
    const ends = hex(NOTICE.peerAddress, 4) + (isFromGuest ? to + from : from + to);
    const [accepted, opened] = [`${ends}<`, `${ends}>`];
    this.#entries.delete(accepted);
    this.#entries.delete(opened);
    // Of a handshake, the rules pass on only the server's answer.
    if (notice.readUInt8(NOTICE.tcpFlags) & SYN) this.#entries.add(isFromGuest ? accepted : opened);
    if (this.#entries.size > MAX_CONNECTIONS) this.#entries.delete(this.#entries.values().next().value!);
    this.#saveTimer ??= setTimeout(() => this.#save(), SAVE_DELAY_MS);
  }

  #save(): void {
    clearTimeout(this.#saveTimer);
    this.#saveTimer = undefined;
    try {
      writeAtomically(this.#path, this.list());
    } catch (error) {
      log('could not save the connection list', { error: messageOf(error) });
    }
  }
}

async function repeatHandshakes(entries: readonly string[], end: End): Promise<void> {
  if (entries.length === 0) return;
  log('resetting connections', { end, count: entries.length });
  for (let round = 0; round < ROUNDS; round++) {
    for (let first = 0; first < entries.length; first += BATCH_SIZE)
      await Promise.all(entries.slice(first, first + BATCH_SIZE).map((entry) => repeatHandshake(entry, end)));
    await delay(ROUND_MS);
  }
}

async function repeatHandshake(entry: string, end: End): Promise<void> {
  const bytes = Buffer.from(entry.slice(0, -1), 'hex');
  const [peerPort, guestPort] = [bytes.readUInt16BE(4), bytes.readUInt16BE(6)];
  const client: End = entry.endsWith('<') ? 'peer' : 'guest';
  const socket = connect({
    localAddress: HANDSHAKE_SOURCES[end][end === client ? 'synAck' : 'syn'],
    host: bytes.subarray(0, 4).join('.'),
    ...(end === 'peer' ? { localPort: guestPort, port: peerPort } : { localPort: peerPort, port: guestPort }),
  });
  // The socket only sends the segment. No answer is addressed to it.
  socket.on('error', () => {});
  await delay(1);
  socket.destroy();
}
