/**
 * An HTTP server for lifecycle hooks. For each hook and pod it returns a failing value, then an error, then passing
 * values. The request log and the port survive a restart.
 */
import { createServer, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';

export interface RecordedHookRequest {
  atMs: number;
  result: 'fail' | 'error' | 'pass';
}

const RESULTS: readonly RecordedHookRequest['result'][] = ['fail', 'error', 'pass'];

export class FlakyHookServer {
  readonly #requests = new Map<string, RecordedHookRequest[]>();
  #server: Server | undefined;
  #port = 0;

  static async open(): Promise<FlakyHookServer> {
    const hooks = new FlakyHookServer();
    await hooks.start();
    return hooks;
  }

  /** Returns the URL for a HookTemplate. Each hook and pod has its own path. */
  urlOf(hookName: string): string {
    return `http://127.0.0.1:${this.#port}/${hookName}/{{ args.PodName }}`;
  }

  async start(): Promise<void> {
    const server = createServer(({ url = '/' }, response) => this.#respond(url.slice(1), response));
    await new Promise<void>((resolve) => server.listen(this.#port, '127.0.0.1', resolve));
    this.#port = (server.address() as AddressInfo).port;
    this.#server = server;
  }

  /** Closes open connections and stops listening until `start` is called. */
  async stop(): Promise<void> {
    const server = this.#server;
    this.#server = undefined;
    if (server === undefined) return;
    server.closeAllConnections();
    await new Promise((resolve) => server.close(resolve));
  }

  getRequests(hookName: string, pod: string): readonly RecordedHookRequest[] {
    return this.#requests.get(`${hookName}/${pod}`) ?? [];
  }

  #respond(path: string, response: ServerResponse): void {
    const requests = this.#requests.get(path) ?? [];
    this.#requests.set(path, requests);
    const result = RESULTS[requests.length] ?? 'pass';
    requests.push({ atMs: Date.now(), result });
    if (result === 'error') response.writeHead(500).end();
    else
      response.setHeader('content-type', 'application/json').end(JSON.stringify({ age: result === 'pass' ? 1 : 99 }));
  }
}
