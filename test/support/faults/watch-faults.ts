/** Streams watches through the proxy without parsing them, and stalls or cuts them on demand. */
import type { IncomingMessage, ServerResponse } from 'node:http';

/** `withhold` buffers data and keeps the connection open. `cut` resets open watches and rejects new ones. */
export type WatchStop = 'withhold' | 'cut';

interface WatchStream {
  resource: string;
  upstream: IncomingMessage;
  client: ServerResponse;
  /** Chunks buffered during a `withhold` stop, in order. */
  withheld: Buffer[];
  ended: boolean;
}

/** State of one proxy's watches. */
export class WatchFaults {
  #stops = new Map<string, WatchStop>();
  #streams = new Set<WatchStream>();

  /** Stops current and future watches on a resource such as `pods`, until `resume`. */
  stop(resource: string, mode: WatchStop): void {
    this.#stops.set(resource, mode);
    if (mode === 'cut') for (const stream of this.#getStreams(resource)) resetConnection(stream.client);
  }

  /** Resumes the watches on a resource. Buffered chunks are delivered first, in order. */
  resume(resource: string): void {
    this.#stops.delete(resource);
    for (const stream of this.#getStreams(resource)) flush(stream);
  }

  resumeAll(): void {
    for (const resource of this.#stops.keys()) this.resume(resource);
  }

  isCut(resource: string): boolean {
    return this.#stops.get(resource) === 'cut';
  }

  countOpen(resource: string): number {
    return [...this.#getStreams(resource)].length;
  }

  /** Streams the upstream response to the client, subject to any stop on the resource. */
  attach(resource: string, upstream: IncomingMessage, client: ServerResponse): void {
    const stream: WatchStream = { resource, upstream, client, withheld: [], ended: false };
    this.#streams.add(stream);
    client.once('close', () => {
      this.#streams.delete(stream);
      upstream.destroy();
    });
    upstream.on('data', (chunk: Buffer) => this.#forward(stream, chunk));
    upstream.once('end', () => this.#end(stream));
    upstream.once('error', () => resetConnection(client));
  }

  #forward(stream: WatchStream, chunk: Buffer): void {
    if (this.#stops.get(stream.resource) === 'withhold') stream.withheld.push(chunk);
    else sendChunk(stream, chunk);
  }

  #end(stream: WatchStream): void {
    stream.ended = true;
    if (this.#stops.get(stream.resource) !== 'withhold') stream.client.end();
  }

  #getStreams(resource: string): WatchStream[] {
    return [...this.#streams].filter((stream) => stream.resource === resource);
  }
}

function flush(stream: WatchStream): void {
  for (const chunk of stream.withheld.splice(0)) sendChunk(stream, chunk);
  if (stream.ended) stream.client.end();
}

function sendChunk({ upstream, client }: WatchStream, chunk: Buffer): void {
  if (client.write(chunk)) return;
  upstream.pause();
  client.once('drain', () => upstream.resume());
}

/** Resets the client's connection like a network failure, with no response and no end of stream. */
export function resetConnection(client: ServerResponse): void {
  if (client.socket) client.socket.resetAndDestroy();
  else client.destroy();
}
