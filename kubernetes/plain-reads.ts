/** Sends GET requests with `node:https`. A command that only reads takes less time than undici needs to load. */
import type { IncomingMessage } from 'node:http';
import { Agent, get } from 'node:https';
import type { Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import type { Dispatcher } from 'undici';
import { CONNECT_TIMEOUT_MS, KEEP_ALIVE_MS } from './agents.ts';
import type { RestConfig } from './credentials.ts';

/** What the transport uses of undici's response. */
export interface ResponseData extends Pick<Dispatcher.ResponseData, 'statusCode' | 'headers'> {
  body: AsyncIterable<Buffer> & { text(): Promise<string>; dump(): Promise<void> };
}

interface Read {
  path: string;
  headers: Record<string, string>;
  signal: AbortSignal;
}

export class PlainReads {
  readonly #agent: Agent;
  #isClosed = false;

  constructor(connections: number) {
    this.#agent = new Agent({ keepAlive: true, maxSockets: connections, timeout: KEEP_ALIVE_MS });
  }

  canReach({ origin, proxyUrl }: RestConfig): boolean {
    return !this.#isClosed && proxyUrl === undefined && origin.startsWith('https:');
  }

  async get({ origin, tls }: RestConfig, { path, headers, signal }: Read): Promise<ResponseData> {
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      get(origin, { ...tls, path, headers, signal, agent: this.#agent }, resolve)
        .on('socket', limitConnecting)
        .on('error', reject);
    });
    return {
      statusCode: response.statusCode ?? 0,
      headers: { ...response.headers, warning: response.headersDistinct.warning },
      body: Object.assign(response, { text: () => text(response), dump: async () => void response.resume() }),
    };
  }

  close(): void {
    this.#isClosed = true;
    this.#agent.destroy();
  }
}

function limitConnecting(socket: Socket): void {
  if (!socket.connecting) return;
  // undici's code, so that the failure is classified alike.
  const fail = () => socket.destroy(Object.assign(new Error('no response'), { code: 'UND_ERR_CONNECT_TIMEOUT' }));
  const timer = setTimeout(fail, CONNECT_TIMEOUT_MS);
  for (const event of ['secureConnect', 'close']) socket.once(event, () => clearTimeout(timer));
}
