/** The server list ping of Minecraft's Java edition, since 1.7. */
import { fieldsOf, parseObject } from '../../../core/util/plain-json.ts';
import { ExchangeError } from '../../hooks/http/exchange.ts';
import { bytes, malformed } from '../../hooks/sockets/bytes.ts';
import { type Protocol, parseCount } from './protocol.ts';

/** The VarInt -1, which a client sends to find out the server's version. */
const ANY_VERSION = [0xff, 0xff, 0xff, 0xff, 0x0f];
const STATUS_STATE = 1;
const STATUS_REQUEST = [1, 0];

export const minecraft: Protocol = {
  transport: 'tcp',
  // The status includes the server's icon, and the list of its mods.
  maxBytes: 262_144,
  async count(wire, { host, port }) {
    // An IP address is short, so each length fits into one byte.
    const handshake = [0, ...ANY_VERSION, host.length, ...bytes(host), port >> 8, port & 0xff, STATUS_STATE];
    wire.send(Buffer.from([handshake.length, ...handshake, ...STATUS_REQUEST]));
    let received = await wire.read();
    for (;;) {
      const packet = readPrefixed(received);
      if (packet !== undefined) return parseStatus(packet);
      received = Buffer.concat([received, await wire.read()]);
    }
  },
};

function parseStatus(packet: Buffer): number {
  const status = packet[0] === 0 ? parseObject(readPrefixed(packet.subarray(1))?.toString()) : undefined;
  if (status === undefined) throw malformed('Minecraft');
  const online = parseCount(fieldsOf(status.players).online);
  if (online === undefined) throw new ExchangeError('the status has no count in players.online');
  return online;
}

/** The bytes that a VarInt announces. Undefined while some are missing. */
function readPrefixed(data: Buffer): Buffer | undefined {
  let length = 0;
  for (let start = 1; start <= 3; start += 1) {
    const byte = data[start - 1];
    if (byte === undefined) return undefined;
    length |= (byte & 0x7f) << (7 * (start - 1));
    if (byte < 0x80) return data.length < start + length ? undefined : data.subarray(start, start + length);
  }
  throw malformed('Minecraft');
}
