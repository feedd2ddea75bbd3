/**
 * A TCP relay that simulates network faults. It can close connections, reject new ones, or silently stop forwarding.
 */
import { connect, createServer, type Socket } from 'node:net';

export interface TcpRelay {
  port: number;
  /** Closes all connections and rejects new ones until `unblock`. */
  block(): void;
  unblock(): void;
  /** Stops forwarding on existing connections without closing them. New connections work. */
  blackholeOpenConnections(): void;
  close(): Promise<void>;
}

interface SocketPair {
  client: Socket;
  server: Socket;
}

export async function startTcpRelay(targetPort: number): Promise<TcpRelay> {
  const pairs = new Set<SocketPair>();
  let isBlocked = false;
  const listener = createServer((client) => {
    if (isBlocked) client.destroy();
    else pairs.add(relay(client, targetPort, (ended) => pairs.delete(ended)));
  });
  await new Promise<void>((resolve) => listener.listen(0, '127.0.0.1', resolve));
  const address = listener.address();
  if (address === null || typeof address === 'string') throw new Error('the relay has no port');
  const block = () => {
    isBlocked = true;
    for (const { client, server } of pairs) {
      client.destroy();
      server.destroy();
    }
  };
  return {
    port: address.port,
    block,
    unblock: () => {
      isBlocked = false;
    },
    blackholeOpenConnections: () => {
      for (const { client, server } of pairs) {
        client.unpipe(server).pause();
        server.unpipe(client).pause();
      }
    },
    close: () => {
      block();
      return new Promise((resolve) => listener.close(() => resolve()));
    },
  };
}

function relay(client: Socket, targetPort: number, onEnd: (ended: SocketPair) => void): SocketPair {
  const server = connect(targetPort, '127.0.0.1');
  const pair = { client, server };
  const end = () => {
    client.destroy();
    server.destroy();
    onEnd(pair);
  };
  for (const socket of [client, server]) socket.on('error', end).on('close', end);
  client.pipe(server);
  server.pipe(client);
  return pair;
}
