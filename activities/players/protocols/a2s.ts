/** Valve's server queries, which Source games and most games on Steam answer. */
import { bytes, CONNECTIONLESS, hasAt, malformed } from '../../hooks/sockets/bytes.ts';
import type { Wire } from '../../hooks/sockets/link.ts';
import { type A2sInfo, isInfo, parseInfo } from './a2s-info.ts';
import { ask, type Protocol, parseCount, tryAsking, UDP } from './protocol.ts';

const INFO_REQUEST = bytes(`${CONNECTIONLESS}TSource Engine Query\0`);
const LIST_REQUEST = bytes(`${CONNECTIONLESS}U`);
const LIST = `${CONNECTIONLESS}D`;
const SPLIT = '\xfe\xff\xff\xff';
/** The header of a split reply has one of these lengths, depending on the engine. */
const SPLIT_HEADER_LENGTHS = [9, 10, 12];
/** A request that was sent again gets a challenge again. */
const MAX_CHALLENGES = 4;

const isChallenge = (packet: Buffer): boolean => packet.length === 9 && hasAt(packet, 0, `${CONNECTIONLESS}A`);

/** Valve's games that are known to include their bots in the count of players. */
const FOLDERS_THAT_COUNT_BOTS = ['cstrike', 'czero', 'dod', 'hl2mp', 'tf', 'valve'];

export const a2s: Protocol = {
  ...UDP,
  async count(wire) {
    const { players, bots, folder, keywords, hasSourceTv } = await readInfo(wire);
    // The byte overflows on Rust's large servers.
    const tagged = folder === 'rust' ? parseCount(keywords.find((word) => /^cp\d/.test(word))?.slice(2)) : undefined;
    if (tagged !== undefined) return Math.max(tagged, players);
    // Most servers include their bots in `players`, but not all do. Equal numbers could be either.
    if (players === 0 || players < bots) return players;
    if (players > bots) return players - bots;
    // Counter-Strike and Left 4 Dead say that no person is there. Elsewhere, this is a word that the operator chose.
    if (/^(?:csgo|left4dead2?)$/.test(folder) && keywords.includes('empty')) return 0;
    // A recorder is a bot that is in neither the count nor the list, so one person would look like it.
    const mayRecord = hasSourceTv || keywords.includes('replays');
    if (mayRecord || !FOLDERS_THAT_COUNT_BOTS.includes(folder)) return players;
    const listed = await countListed(wire);
    return listed !== undefined && listed >= bots ? listed - bots : players;
  },
};

async function readInfo(wire: Wire): Promise<A2sInfo> {
  const accept = (packet: Buffer): boolean => isChallenge(packet) || isInfo(packet);
  const reply = await withChallenge(INFO_REQUEST, INFO_REQUEST, (request) => ask(wire, [request], accept));
  if (reply === undefined) throw malformed('A2S');
  return parseInfo(reply);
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
