import { EventEmitter, once } from 'node:events';
import { createServer } from 'node:http2';
import type { AddressInfo, Socket } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import { useTestClock } from '../../test/support/test-clock.ts';
import { connectTemporal } from './connection.ts';

useTestClock('manual');

const EMPTY_MESSAGE = Buffer.alloc(5);

/** A gRPC server that answers every call with an empty message. After `fail`, it drops every connection. */
async function startServer() {
  const sockets: Socket[] = [];
  const events = new EventEmitter();
  let dropped: number | undefined;
  const server = createServer((_request, response) => {
    response.setHeader('content-type', 'application/grpc');
    response.addTrailers({ 'grpc-status': '0' });
    response.end(EMPTY_MESSAGE);
  });
  server.on('connection', (socket: Socket) => {
    if (dropped === undefined) return void sockets.push(socket);
    socket.destroy();
    dropped += 1;
    events.emit('dropped');
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return {
    address: `127.0.0.1:${(server.address() as AddressInfo).port}`,
    fail(): void {
      dropped = 0;
      for (const socket of sockets) socket.destroy();
    },
    async whenDropped(count: number): Promise<void> {
      while ((dropped ?? 0) < count) await once(events, 'dropped');
    },
  };
}

test('tries to reconnect every few seconds, however long the outage lasts', async () => {
  const server = await startServer();
  const temporal = await connectTemporal({ temporalAddress: server.address, identity: 'a', ignoresEnvironment: true });
  onTestFinished(() => temporal.close());
  server.fail();
  // The first call may still use the old connection.
  for (let call = 0; call < 2; call += 1)
    await expect(temporal.connection.workflowService.describeNamespace({})).rejects.toThrow();
  for (let attempts = 1; attempts <= 20; attempts += 1) {
    await server.whenDropped(attempts);
    await vi.advanceTimersByTimeAsync(3_000);
  }
});
