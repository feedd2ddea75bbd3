/** A fake game admin API for the demo's hooks. It reports each pod's player count and an error rate. */
import { type AdminServer, startAdminServer } from './admin-server.ts';

const INITIAL_PLAYERS = 2;

/** Each request decrements the pod's player count, so a pod's hook succeeds on its third poll. */
export function startLobbyAdmin(): Promise<AdminServer> {
  const players = new Map<string, number>();
  return startAdminServer(async (path) => handleRequest(path, players));
}

function handleRequest(path: string, players: Map<string, number>): object | undefined {
  if (path === '/errors') return { percent: 0.2 };
  const pod = /^\/players\/([\w.-]+)$/.exec(path)?.[1];
  if (pod === undefined) return undefined;
  const left = players.get(pod) ?? INITIAL_PLAYERS;
  players.set(pod, Math.max(0, left - 1));
  return { players: left };
}
