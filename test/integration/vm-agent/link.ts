/** A network between two host pods that can be cut. A cut link holds all data back, as a receiver that hangs does. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { onTestFinished } from 'vitest';

export class Link {
  /** Where the source connects. */
  port = 0;
  /** The target's port on the loopback address. */
  destination = 0;
  /** From the source. */
  bytes = 0;
  isCut = false;
  onData?: (data: Buffer) => void;
  readonly #sockets: Socket[] = [];

  static async open(cutAfterBytes: number = Number.POSITIVE_INFINITY): Promise<Link> {
    const link = new Link();
    const server = createServer((client) => link.#forward(client, cutAfterBytes)).listen(0, '127.0.0.1');
    await once(server, 'listening');
    link.port = (server.address() as AddressInfo).port;
    onTestFinished(() => {
      server.close();
      link.disconnect();
    });
    return link;
  }

  /** Returns the port to use instead of `destination`. */
  leadTo(destination: unknown): number {
    this.destination = Number(destination);
    return this.port;
  }

  cut(): void {
    this.isCut = true;
    for (const socket of this.#sockets) socket.unpipe().pause();
  }

  /** Cuts only the way back. */
  holdReplies(): void {
    this.isCut = true;
    for (const socket of this.#sockets) if (socket.remotePort === this.destination) socket.unpipe().pause();
  }

  disconnect(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  #forward(client: Socket, cutAfterBytes: number): void {
    this.#sockets.push(client.on('error', () => {}));
    if (this.isCut) return;
    const server = connect(this.destination, '127.0.0.1').on('error', () => client.destroy());
    this.#sockets.push(server);
    client.setNoDelay().pipe(server.setNoDelay()).pipe(client);
    client.on('data', (data: Buffer) => {
      this.bytes += data.length;
      this.onData?.(data);
      if (this.bytes > cutAfterBytes) this.cut();
    });
  }
}
