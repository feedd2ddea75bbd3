/** Source RCON, which Minecraft, Factorio, ARK and Palworld speak too. */
import { isAscii } from 'node:buffer';
import { malformed } from '../sockets/bytes.ts';
import type { Wire } from '../sockets/link.ts';
import { PasswordRefused, QUIET_MS, type RemoteConsole } from './console.ts';

const TYPE = { output: 0, command: 2, loginResult: 2, login: 3 };
/** Palworld answers with the ID 0, whatever was sent. */
const ID = { refused: -1, none: 0, login: 1, command: 2, end: 3 };
/** The length, the ID and the type. */
const HEADER_BYTES = 12;
const MAX_PACKET_BYTES = 1_048_576;

interface Packet {
  id: number;
  type: number;
  body: Buffer;
}

export const source: RemoteConsole = {
  transport: 'tcp',
  forbiddenInPassword: /\p{Cc}/u,
  async run(wire, password, command) {
    const reader = new PacketReader(wire);
    wire.send(encode(ID.login, TYPE.login, password));
    const verdict = await reader.find(({ id, type }) => type === TYPE.loginResult || id === ID.refused);
    if (verdict.id === ID.refused) throw new PasswordRefused();
    wire.send(encode(ID.command, TYPE.command, command));
    const first = await reader.find(isOutput);
    // A server answers in order, so its answer to this marks the end. Minecraft hangs up if it arrives with the command.
    if (first.id === ID.command) wire.send(encode(ID.end, TYPE.output, ''));
    const parts = [first.body];
    while (await reader.hasMore()) {
      const packet = await reader.next();
      if (packet.id === ID.end) break;
      if (isOutput(packet)) parts.push(packet.body);
    }
    // A character can span two packets.
    return Buffer.concat(parts).toString();
  },
};

function isOutput({ id, type, body }: Packet): boolean {
  // Conan Exiles answers a command as it does a login, and can repeat the ID of the login.
  if (type === TYPE.loginResult) return id === ID.command || (id !== ID.refused && body.length > 0);
  // Rust's legacy console answers with the ID -1. ARK sends `Keep Alive` unasked.
  const isAnswer = id === ID.command || id === ID.refused || (id === ID.none && body.toString() !== 'Keep Alive');
  return type === TYPE.output && isAnswer;
}

function encode(id: number, type: number, text: string): Buffer {
  const packet = Buffer.concat([Buffer.alloc(HEADER_BYTES), Buffer.from(`${text}\0\0`)]);
  for (const [index, value] of [packet.length - 4, id, type].entries()) packet.writeInt32LE(value, index * 4);
  return packet;
}

class PacketReader {
  readonly #wire: Wire;
  #unread: Buffer = Buffer.alloc(0);

  constructor(wire: Wire) {
    this.#wire = wire;
  }

  async find(accept: (packet: Packet) => boolean): Promise<Packet> {
    for (;;) {
      const packet = await this.next();
      if (accept(packet)) return packet;
    }
  }

  async hasMore(): Promise<boolean> {
    return this.#unread.length > 0 || this.#append(await this.#wire.poll(QUIET_MS));
  }

  async next(): Promise<Packet> {
    while (this.#unread.length < HEADER_BYTES) this.#append(await this.#wire.read());
    const end = this.#unread.readInt32LE(0) + 4;
    const id = this.#unread.readInt32LE(4);
    const type = this.#unread.readInt32LE(8);
    if (end < HEADER_BYTES + 2 || end > MAX_PACKET_BYTES) throw malformed('Source RCON');
    while (this.#unread.length < end) {
      // Palworld announces more bytes than it sends if the text is not ASCII.
      const mayBeShort = id === ID.none && !isAscii(this.#unread.subarray(HEADER_BYTES));
      if (!this.#append(await (mayBeShort ? this.#wire.poll(QUIET_MS) : this.#wire.read()))) break;
    }
    const text = this.#unread.subarray(HEADER_BYTES, end);
    this.#unread = this.#unread.subarray(end);
    return { id, type, body: text.includes(0) ? text.subarray(0, text.indexOf(0)) : text };
  }

  #append(data: Buffer | undefined): boolean {
    if (data !== undefined) this.#unread = Buffer.concat([this.#unread, data]);
    return data !== undefined;
  }
}
