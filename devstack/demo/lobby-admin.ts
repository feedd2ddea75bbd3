/** A fake game admin API for the demo's hooks. It reports each pod's player count and an error rate. */
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';

const INITIAL_PLAYERS = 2;

export interface LobbyAdmin {
  /** host:port */
  address: string;
  close(): void;
}

/** Each request decrements the pod's player count, so a pod's hook succeeds on its third poll. */
export async function startLobbyAdmin(): Promise<LobbyAdmin> {
  const players = new Map<string, number>();
  const server = createServer((request, response) => {
    const body = handleRequest(request.url ?? '', players);
    response.writeHead(body === undefined ? 404 : 200, { 'content-type': 'application/json' });
    response.end(JSON.stringify(body ?? { error: 'not found' }));
  });
  const port = await listen(server);
  return { address: `127.0.0.1:${port}`, close: () => closeServer(server) };
}

function handleRequest(path: string, players: Map<string, number>): object | undefined {
  if (path === '/errors') return { percent: 0.2 };
  const pod = /^\/players\/([\w.-]+)$/.exec(path)?.[1];
  if (pod === undefined) return undefined;
  const left = players.get(pod) ?? INITIAL_PLAYERS;
  players.set(pod, Math.max(0, left - 1));
  return { players: left };
}

function listen(server: Server): Promise<number> {
  return new Promise((resolve, reject) => {
    server.once('error', reject);
    server.listen(0, '127.0.0.1', () => resolve((server.address() as AddressInfo).port));
  });
}

function closeServer(server: Server): void {
  server.close();
  server.closeAllConnections();
}
