/**
 * Makes loopback ports of a network namespace reachable on the host's loopback, so that the host needs no link or route to
 * it. A listening socket stays in the namespace that created it: the host listens, and a child process inside accepts.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { pipeline } from 'node:stream';
import type { Namespaces } from './namespaces.ts';

/** The relay ends with the namespaces. */
export async function relayPorts(namespaces: Namespaces, ports: readonly number[]): Promise<void> {
  const relay = spawn(namespaces.enter, [process.execPath, import.meta.filename], {
    detached: true,
    stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
  });
  for (const port of ports) {
    const server = createServer().listen(port, '127.0.0.1');
    try {
      await once(server, 'listening');
      relay.send(port, server);
      await once(relay, 'message', { signal: AbortSignal.timeout(60_000) });
    } finally {
      server.close();
    }
  }
}

function forward(client: Socket, port: number): void {
  const upstream = connect({ host: '127.0.0.1', port, noDelay: true });
  pipeline(client.setNoDelay(), upstream, client, () => {});
}

if (import.meta.main) {
  process.on('message', (port, server) => {
    (server as Server).on('connection', (client) => forward(client, Number(port)));
    process.send?.('accepting');
  });
}
