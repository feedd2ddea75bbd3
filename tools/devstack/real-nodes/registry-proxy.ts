/** Real nodes pull through this proxy, so that tests can slow down and count their pulls. Pushes bypass it. */
import { createServer, type IncomingMessage, request, type ServerResponse } from 'node:http';
import type { Server } from 'node:net';
import { pipeline } from 'node:stream/promises';
import { setTimeout as delay } from 'node:timers/promises';

const TICK_MS = 10;
/** Unused bandwidth is kept for this long, which makes up for late timers. */
const BURST_MS = 100;

interface Download {
  repository: string;
  node: string;
}

export class RegistryProxy {
  readonly #registryPort: number;
  readonly #nodeNameOf: (ip: string) => string;
  readonly #pulls: { image: string; node: string }[] = [];
  #bytesPerSecond = Number.POSITIVE_INFINITY;
  #throttledRepository: string | undefined;
  #throttledAt = 0;
  #isPerNode = false;
  /** By node, or one for all. */
  readonly #buckets = new Map<string, { bytes: number; filledAt: number }>();

  constructor(registryPort: number, nodeNameOf: (ip: string) => string) {
    this.#registryPort = registryPort;
    this.#nodeNameOf = nodeNameOf;
  }

  /**
   * Limits the total download rate of blobs, in one repository or in all. 0 stalls them, and Infinity removes the limit.
   * It replaces the previous limit, also for downloads in progress.
   */
  throttle(bytesPerSecond: number, repository?: string): void {
    if (!(bytesPerSecond >= 0)) throw new Error(`bytesPerSecond must be 0 or more, not ${bytesPerSecond}`);
    this.#bytesPerSecond = bytesPerSecond;
    this.#throttledRepository = repository;
    this.#throttledAt = performance.now();
    this.#isPerNode = false;
    this.#buckets.clear();
  }

  /** Like `throttle`, but each node has this rate to itself, as if its own link were the limit. */
  throttleEachNode(bytesPerSecond: number, repository?: string): void {
    this.throttle(bytesPerSecond, repository);
    this.#isPerNode = true;
  }

  /** The sorted node names of all attempts to pull `image`, which is `repository:tag` or `repository@digest`. */
  pullsOf(image: string): string[] {
    return this.#pulls.flatMap((pull) => (pull.image === image ? [pull.node] : [])).sort();
  }

  serve(listener: Server): void {
    const server = createServer((incoming, response) => this.#forward(incoming, response));
    listener.on('connection', (socket) => server.emit('connection', socket));
  }

  #forward({ method, url: path = '', headers, socket }: IncomingMessage, response: ServerResponse): void {
    const [, repository = '', kind, reference = ''] = /^\/v2\/([^?]+)\/(manifests|blobs)\/([^?]+)/.exec(path) ?? [];
    const node = this.#nodeNameOf(socket.remoteAddress ?? '');
    // containerd starts each pull with one HEAD request, to resolve the reference.
    if (kind === 'manifests' && method === 'HEAD') {
      const image = `${repository}${reference.includes(':') ? '@' : ':'}${reference}`;
      this.#pulls.push({ image, node });
    }
    const options = { host: '127.0.0.1', port: this.#registryPort, method, path, headers, agent: false };
    const upstream = request(options, (body) => {
      response.writeHead(body.statusCode ?? 502, body.headers).flushHeaders();
      // After an error the node sees a closed connection, and retries.
      pipeline(kind === 'blobs' ? this.#pace(body, { repository, node }, response) : body, response).catch(() => {});
    });
    upstream.on('error', () => response.destroy()).end();
  }

  async *#pace(body: AsyncIterable<Buffer>, download: Download, response: ServerResponse): AsyncIterable<Buffer> {
    for await (const chunk of body) {
      for (let sent = 0; sent < chunk.length;) {
        if (response.destroyed) return;
        const granted = this.#takeBytes(chunk.length - sent, download);
        if (granted > 0) yield chunk.subarray(sent, sent + granted);
        sent += granted;
        // The random delay shares the rate among concurrent downloads.
        if (sent < chunk.length) await delay(TICK_MS * (1 + Math.random()));
      }
    }
  }

  /** A token bucket. Returns how many of the wanted bytes may be sent now. */
  #takeBytes(wanted: number, { repository, node }: Download): number {
    const perMs = this.#bytesPerSecond / 1000;
    if (!Number.isFinite(perMs) || (this.#throttledRepository ?? repository) !== repository) return wanted;
    const now = performance.now();
    const key = this.#isPerNode ? node : '';
    const { bytes, filledAt } = this.#buckets.get(key) ?? { bytes: 0, filledAt: this.#throttledAt };
    const available = Math.min(bytes + (now - filledAt) * perMs, Math.ceil(BURST_MS * perMs));
    const granted = Math.min(wanted, Math.floor(available));
    this.#buckets.set(key, { bytes: available - granted, filledAt: now });
    return granted;
  }
}
