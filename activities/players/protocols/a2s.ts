/** Valve's server queries, which Source games and most games on Steam answer. */
import { bytes, CONNECTIONLESS, hasAt, malformed, skipStrings } from '../../hooks/sockets/bytes.ts';
import type { Wire } from '../../hooks/sockets/link.ts';
import { ask, type Protocol, tryAsking, UDP } from './protocol.ts';

const INFO_REQUEST = bytes(`${CONNECTIONLESS}TSource Engine Query\0`);
const LIST_REQUEST = bytes(`${CONNECTIONLESS}U`);
const INFO = `${CONNECTIONLESS}I`;
const LIST = `${CONNECTIONLESS}D`;
const SPLIT = '\xfe\xff\xff\xff';
/** The header of a split reply has one of these lengths, depending on the engine. */
const SPLIT_HEADER_LENGTHS = [9, 10, 12];
/** A request that was sent again gets a challenge again. */
const MAX_CHALLENGES = 4;

const isChallenge = (packet: Buffer): boolean => packet.length === 9 && hasAt(packet, 0, `${CONNECTIONLESS}A`);

export const a2s: Protocol = {
  ...UDP,
  async count(wire) {
    const { players, bots } = await readInfo(wire);
    // Most servers include their bots in `players`, but not all do. Equal numbers could be either.
    if (players === 0 || players < bots) return players;
    if (players > bots) return players - bots;
    const listed = await countListed(wire);
    return listed !== undefined && listed >= bots ? listed - bots : players;
  },
};

async function readInfo(wire: Wire): Promise<{ players: number; bots: number }> {
  const accept = (packet: Buffer): boolean => isChallenge(packet) || hasAt(packet, 0, INFO);
  const info = await withChallenge(INFO_REQUEST, INFO_REQUEST, (request) => ask(wire, [request], accept));
  if (info === undefined) throw malformed('A2S');
  // The protocol's version, four names and the game's ID come first.
  const offset = skipStrings(info, INFO.length + 1, 4) + 2;
  // The letter of the server's type shows that no NUL in a name has shifted the fields.
  if (offset + 7 > info.length || !/[dlp]/i.test(info.toString('latin1', offset + 3, offset + 4)))
    throw malformed('A2S');
  return { players: info.readUInt8(offset), bots: info.readUInt8(offset + 2) };
}

/** The length of the A2S_PLAYER list. Undefined if the server withholds it. */
async function countListed(wire: Wire): Promise<number | undefined> {
  const accept = (packet: Buffer): boolean => isChallenge(packet) || findList(packet) !== undefined;
  const first = Buffer.concat([LIST_REQUEST, bytes('\xff\xff\xff\xff')]);
  const reply = await withChallenge(first, LIST_REQUEST, (request) => tryAsking(wire, [request], accept, 2));
  const list = reply && findList(reply);
  // Counter-Strike can send this one entry in place of its list.
  return list === undefined || hasAt(list, 2, 'Max Players\0') ? undefined : list[0];
}

/** The first part of a split reply is enough, because the list begins with its length. */
function findList(packet: Buffer): Buffer | undefined {
  const start = (hasAt(packet, 0, SPLIT) ? SPLIT_HEADER_LENGTHS : [0]).find((offset) => hasAt(packet, offset, LIST));
  return start === undefined ? undefined : packet.subarray(start + LIST.length);
}

async function withChallenge(
  first: Buffer,
  prefix: Buffer,
  send: (request: Buffer) => Promise<Buffer | undefined>,
): Promise<Buffer | undefined> {
  let reply = await send(first);
  for (let challenges = 0; reply !== undefined && isChallenge(reply); challenges += 1) {
    if (challenges === MAX_CHALLENGES) return undefined;
    reply = await send(Buffer.concat([prefix, reply.subarray(5)]));
  }
  return reply;
}
