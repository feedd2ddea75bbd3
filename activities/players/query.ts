/** Asks game servers for their players. Register a new protocol here. */
import type { ConnectionGuard } from '../hooks/http/guard.ts';
import { describeTransportError } from '../hooks/http/transport-errors.ts';
import { type Conversation, converse } from '../hooks/sockets/converse.ts';
import { a2s } from './protocols/a2s.ts';
import { http } from './protocols/http.ts';
import { minecraft } from './protocols/minecraft.ts';
import type { Protocol } from './protocols/protocol.ts';
import { quake3 } from './protocols/quake3.ts';
import { teeworlds } from './protocols/teeworlds.ts';
import type { PlayerQuery, QueryPlayers } from './types.ts';

const PROTOCOLS: Record<PlayerQuery['protocol'], Protocol> = {
  A2S: a2s,
  Minecraft: minecraft,
  Quake3: quake3,
  Teeworlds: teeworlds,
  HTTP: http,
};

const TIMEOUT_MS = 2000;

export interface PlayerQuerier {
  query: QueryPlayers;
  /** Ends the queries in flight. Nothing stays open between queries. */
  close(): void;
}

export function createPlayerQuerier(guard: ConnectionGuard): PlayerQuerier {
  const inFlight = new Set<Conversation<number>>();
  return {
    async query(query) {
      // The CRD can be newer than this replica.
      if (!Object.hasOwn(PROTOCOLS, query.protocol))
        return { problem: 'this version does not know spec.players.protocol' };
      const protocol = PROTOCOLS[query.protocol];
      const { transport, maxBytes } = protocol;
      const target = { host: query.host, port: query.port, transport, maxBytes, timeoutMs: TIMEOUT_MS };
      const conversation = converse(guard, target, (wire) => protocol.count(wire, query));
      inFlight.add(conversation);
      try {
        return { players: await conversation.result };
      } catch (error) {
        return { problem: describeTransportError(error) };
      } finally {
        inFlight.delete(conversation);
      }
    },
    close() {
      for (const conversation of inFlight) conversation.cancel();
    },
  };
}
