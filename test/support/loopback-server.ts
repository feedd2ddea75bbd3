/** A server on loopback that is closed when the current test ends. */
import { createSocket, type RemoteInfo } from 'node:dgram';
import { once } from 'node:events';
import type { AddressInfo, Server, Socket } from 'node:net';
import { onTestFinished } from 'vitest';

/** Returns the port. */
export async function listenForTest(server: Server, host = '127.0.0.1'): Promise<number> {
  const sockets: Socket[] = [];
  server.on('connection', (socket: Socket) => sockets.push(socket));
  await once(server.listen(0, host), 'listening');
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  return (server.address() as AddressInfo).port;
}

/** Answers each UDP packet with those that `respond` returns, in which each character is one byte. Returns the port. */
export async function listenUdpForTest(respond: (request: string, from: RemoteInfo) => string[]): Promise<number> {
  const socket = createSocket('udp4', (request, from) => {
    for (const reply of respond(request.toString('latin1'), from)) {
      socket.send(Buffer.from(reply, 'latin1'), from.port, from.address);
    }
  });
  await once(socket.bind(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void socket.close());
  return socket.address().port;
}
