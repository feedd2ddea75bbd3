/** A game server that answers only Valve's queries, A2S_INFO and A2S_PLAYER, each after a challenge. */
import { createSocket } from 'node:dgram';
import { once } from 'node:events';

export interface A2sServer {
  readonly host: string;
  readonly port: number;
  /** People, without the bots. */
  players: number;
  bots: number;
  /** If false, the reply's count of players leaves out the bots. */
  countsBots: boolean;
  /** Who is in the A2S_PLAYER list. */
  list: 'everyone' | 'people' | 'unanswered';
  isSilent: boolean;
  /** The A2S_INFO requests without a challenge so far: one for each query, and more while the server is silent. */
  queries: number;
  close(): Promise<void>;
}

const HEADER = '\xff\xff\xff\xff';
const INFO_REQUEST = `${HEADER}TSource Engine Query\0`;
const CHALLENGE = '\x4b\0\xd5\x22';

/** `extra` begins with the flags of the optional fields. */
export const encodeA2sInfo = (players: number, bots: number, name = 'Test', folder = 'tf', extra = '\0'): string =>
  `${HEADER}I\x11${name}\0dust\0${folder}\0Test\0\xe0\x01${String.fromCharCode(players, 255, bots)}dl\0\x001.0\0${extra}`;

function answer(server: A2sServer, request: string): string | undefined {
  const { players, bots, countsBots, list } = server;
  const isInfo = request.startsWith(INFO_REQUEST);
  if (request === INFO_REQUEST) server.queries += 1;
  if (server.isSilent || !(isInfo || (request.startsWith(`${HEADER}U`) && list !== 'unanswered'))) return undefined;
  if (!request.endsWith(CHALLENGE)) return `${HEADER}A${CHALLENGE}`;
  if (isInfo) return encodeA2sInfo(players + (countsBots ? bots : 0), bots);
  const length = players + (list === 'everyone' ? bots : 0);
  const entries = Array.from({ length }, (_, index) => `\0client ${index}\0\0\0\0\0\0\0\x80\x3f`);
  return `${HEADER}D${String.fromCharCode(length)}${entries.join('')}`;
}

export async function startA2sServer({ host = '127.0.0.1', port = 0 } = {}): Promise<A2sServer> {
  const socket = createSocket(host.includes(':') ? 'udp6' : 'udp4');
  await once(socket.bind(port, host), 'listening');
  const server: A2sServer = {
    host,
    port: socket.address().port,
    players: 0,
    bots: 0,
    countsBots: true,
    list: 'everyone',
    isSilent: false,
    queries: 0,
    close: () => socket[Symbol.asyncDispose](),
  };
  socket.on('message', (request, from) => {
    const reply = answer(server, request.toString('latin1'));
    if (reply !== undefined) socket.send(Buffer.from(reply, 'latin1'), from.port, from.address);
  });
  return server;
}
