/** The queries of Quake 3 and its descendants, such as OpenArena. */
import { bytes, CONNECTIONLESS, hasAt, malformed } from '../../hooks/sockets/bytes.ts';
import type { Wire } from '../../hooks/sockets/link.ts';
import { ask, type Protocol, parseCount, UDP } from './protocol.ts';

export const quake3: Protocol = {
  ...UDP,
  async count(wire) {
    // `getinfo` alone would miss the people in private slots.
    const pings = parsePings(await get(wire, 'status'));
    const distant = pings.filter((ping) => ping !== 0).length;
    if (distant === pings.length) return distant;
    // Bots have ping 0, but so can a person in the same network. Newer engines count people themselves.
    return Math.max(distant, parseHumans(await get(wire, 'info')) ?? 0);
  },
};

/** Returns a text that begins with `\key\value` pairs. */
async function get(wire: Wire, what: 'status' | 'info'): Promise<string> {
  const header = `${CONNECTIONLESS}${what}Response\n`;
  const reply = await ask(wire, [bytes(`${CONNECTIONLESS}get${what} holdfast`)], (packet) => hasAt(packet, 0, header));
  if (!hasAt(reply, header.length, '\\')) throw malformed('Quake3');
  return reply.toString('latin1', header.length).replace(/\0$/, '');
}

/** After the settings, each client has a line with its score, its ping and its name. */
function parsePings(status: string): number[] {
  if (!status.endsWith('\n')) throw malformed('Quake3');
  // Modern Warfare 2 ends the list with an empty line.
  const clients = status.split('\n').slice(1).filter(Boolean);
  const pings = clients.map((line) => Number(/^-?\d+ (-?\d+) /.exec(line)?.[1]));
  if (pings.some(Number.isNaN)) throw malformed('Quake3');
  return pings;
}

function parseHumans(info: string): number | undefined {
  const fields = info.trimEnd().split('\\');
  const find = (...keys: string[]): number => fields.findIndex((key, index) => index % 2 === 1 && keys.includes(key));
  if (fields.length % 2 === 0 || find('clients') < 0) throw malformed('Quake3');
  const index = find('g_humanplayers', 'humans');
  if (index < 0) return undefined;
  const humans = parseCount(fields[index + 1]);
  if (humans === undefined) throw malformed('Quake3');
  return humans;
}
