/** An HTTP server for hooks to call. Tests set the response and count the requests for each path. */
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';

export type Reply = { value: unknown } | { status: number };

export class HookTarget {
  readonly #server: Server;
  readonly #replies = new Map<string, (requestNumber: number) => Reply>();
  readonly #requestCounts = new Map<string, number>();

  private constructor() {
    this.#server = createServer({ keepAliveTimeout: 0 }, (request, response) => {
      const path = request.url ?? '/';
      const requestNumber = this.requestCount(path) + 1;
      this.#requestCounts.set(path, requestNumber);
      const reply = this.#replies.get(path)?.(requestNumber) ?? { status: 404 };
      if ('status' in reply) response.writeHead(reply.status).end();
      else response.setHeader('content-type', 'application/json').end(JSON.stringify({ age: reply.value }));
    });
  }

  static async open(): Promise<HookTarget> {
    const target = new HookTarget();
    await new Promise<void>((resolve) => target.#server.listen(0, '127.0.0.1', resolve));
    return target;
  }

  get origin(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  /** Sets the response for `path`. Request numbers start at 1. */
  respond(path: string, reply: (requestNumber: number) => Reply): void {
    this.#replies.set(path, reply);
  }

  requestCount(path: string): number {
    return this.#requestCounts.get(path) ?? 0;
  }

  async close(): Promise<void> {
    this.#server.closeAllConnections();
    await new Promise((resolve) => this.#server.close(resolve));
  }
}
