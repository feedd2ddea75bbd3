/** RakNet's unconnected ping, which Minecraft's Bedrock edition answers on its game port. */
import { bytes, hasAt, malformed } from '../../hooks/sockets/bytes.ts';
import { ask, type Protocol, parseCount, UDP } from './protocol.ts';

const MAGIC = '\x00\xff\xff\x00\xfe\xfe\xfe\xfe\xfd\xfd\xfd\xfd\x12\x34\x56\x78';
/** The sender's time and its ID have eight bytes each, and any value will do. */
const PING = bytes(`\x01\0\0\0\0\0\0\0\x01${MAGIC}holdfast`);
const PONG = '\x1c';
/** After the time and the server's ID. */
const MAGIC_AT = 17;
const STATUS_AT = MAGIC_AT + MAGIC.length + 2;
/** The edition, the server's name, the protocol, the version, the players and their limit. The name can hold `\;`. */
const STATUS = /^MC[EP]E;(?:\\.|[^;\\])*;\d+;[^;.]*\.[^;]*;(\d+);\d+(?:;|$)/s;

export const bedrock: Protocol = {
  ...UDP,
  async count(wire) {
    const pong = await ask(wire, [PING], (packet) => hasAt(packet, 0, PONG) && hasAt(packet, MAGIC_AT, MAGIC));
    const isWhole = pong.length >= STATUS_AT && pong.length >= STATUS_AT + pong.readUInt16BE(STATUS_AT - 2);
    const count = isWhole ? parseCount(STATUS.exec(pong.toString('latin1', STATUS_AT))?.[1]) : undefined;
    if (count === undefined) throw malformed('Bedrock');
    return count;
  },
};
