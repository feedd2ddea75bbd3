/** Reads the reply to A2S_INFO, in its current form and in that of old GoldSrc servers. */
import { CONNECTIONLESS, hasAt, malformed, skipStrings } from '../../hooks/sockets/bytes.ts';

export interface A2sInfo {
  players: number;
  bots: number;
  /** The game's directory, which names the game. */
  folder: string;
  keywords: string[];
  hasSourceTv: boolean;
}

const INFO = `${CONNECTIONLESS}I`;
const GOLDSRC_INFO = `${CONNECTIONLESS}m`;
/** Which optional fields follow the version, in this order. */
const HAS = { port: 0x80, steamId: 0x10, sourceTv: 0x40, keywords: 0x20 };

export const isInfo = (packet: Buffer): boolean => hasAt(packet, 0, INFO) || hasAt(packet, 0, GOLDSRC_INFO);

export function parseInfo(info: Buffer): A2sInfo {
  const isGoldSrc = hasAt(info, 0, GOLDSRC_INFO);
  // The server's address or the protocol's version comes first, then the names of the server and the map.
  const folderAt = isGoldSrc ? skipStrings(info, INFO.length, 3) : skipStrings(info, INFO.length + 1, 2);
  // The game's name follows, and in the current form its ID.
  const countsAt = skipStrings(info, folderAt, 2) + (isGoldSrc ? 0 : 2);
  // The letter of the server's type shows that no NUL in a name has shifted the fields.
  if (countsAt + 7 > info.length || !/[dlp]/i.test(info.toString('latin1', countsAt + 3, countsAt + 4)))
    throw malformed('A2S');
  const common = { players: info.readUInt8(countsAt), folder: readString(info, folderAt) };
  if (!isGoldSrc) return { ...common, bots: info.readUInt8(countsAt + 2), ...readOptional(info, countsAt + 7) };
  // A mod adds two links and 11 bytes. The last two bytes are the VAC flag and the bots.
  const vacAt = info[countsAt + 6] === 1 ? skipStrings(info, countsAt + 7, 2) + 11 : countsAt + 7;
  const bots = vacAt + 2 === info.length ? info.readUInt8(vacAt + 1) : 0;
  return { ...common, bots, keywords: [], hasSourceTv: false };
}

function readOptional(info: Buffer, versionAt: number): Pick<A2sInfo, 'keywords' | 'hasSourceTv'> {
  const flagsAt = skipStrings(info, versionAt, 1);
  const flags = info[flagsAt] ?? 0;
  const hasSourceTv = (flags & HAS.sourceTv) !== 0;
  const sourceTvAt = flagsAt + 1 + (flags & HAS.port ? 2 : 0) + (flags & HAS.steamId ? 8 : 0);
  const keywordsAt = hasSourceTv ? skipStrings(info, sourceTvAt + 2, 1) : sourceTvAt;
  return { hasSourceTv, keywords: flags & HAS.keywords ? readString(info, keywordsAt).split(',') : [] };
}

/** Empty if the packet ends first. */
function readString(packet: Buffer, start: number): string {
  const end = skipStrings(packet, start, 1);
  return end > packet.length ? '' : packet.toString('latin1', start, end - 1);
}
