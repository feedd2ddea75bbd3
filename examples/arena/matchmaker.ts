/** Gets servers of the fleet in fleet.yaml from Holdfast's allocator. README.md shows how to run it. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { Agent, request } from 'node:https';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';

type Labels = Record<string, string>;
/** `data` is text for the server, such as the map. It must have all labels of one selector, and the first is preferred. */
export type Match = { data?: string; selectors?: Labels[] };
export type Server = { pod: string; host: string; port: number };
type Allocation = { gameServerName: string; address: string; ports: { name: string; port: number }[] };

/** The gRPC codes for too late, nothing free, contended and unavailable, and Node's for a lost connection. */
const RETRIED = [4, 8, 10, 14, 'ECONNREFUSED', 'ECONNRESET', 'EPIPE', 'ETIMEDOUT', 'EHOSTUNREACH', 'EAI_AGAIN'];
/** A replica on a dead node never answers, and a new connection may reach another. */
const ATTEMPT_MS = 2_000;

export class Matchmaker {
  readonly #target: { url: string; namespace: string; fleet: string };
  readonly #agent: Agent;

  /** The namespace may be empty if the allocator serves only one. */
  constructor({ url = 'https://127.0.0.1:8443', certDir = '.', namespace = '', fleet = 'arena-match' }) {
    const [cert, key, ca] = ['tls.crt', 'tls.key', 'ca.crt'].map((name) => readFileSync(join(certDir, name)));
    this.#target = { url, namespace, fleet };
    this.#agent = new Agent({ cert, key, ca, keepAlive: true });
  }

  /** `id` is any ASCII text that no other match has. While the match runs, the same ID returns the same server. */
  async claim(id: string, timeoutMs = 10_000, { data, selectors = [] }: Match = {}): Promise<Server> {
    const gameServerSelectors = (selectors.length > 0 ? selectors : [{}]).map((labels) => ({
      matchLabels: { ...labels, 'agones.dev/fleet': this.#target.fleet },
    }));
    const body = { gameServerSelectors, metadata: { annotations: { data } } };
    const { gameServerName, address, ports } = await this.#call<Allocation>(
      '/gameserverallocation',
      id,
      body,
      timeoutMs,
    );
    return { pod: gameServerName, host: address, port: ports.find(({ name }) => name === 'players')!.port };
  }

  /** For a match that is called off. A server that exits after its match needs no release. */
  async release(id: string, timeoutMs = 10_000): Promise<void> {
    await this.#call('/release', id, { id }, timeoutMs);
  }

  /** Every attempt has the same ID, so one whose answer was lost takes no second server. */
  async #call<T>(path: string, id: string, body: object, timeoutMs: number): Promise<T> {
    if (id.trim() === '') throw new Error('the match needs an ID');
    for (const deadline = Date.now() + timeoutMs; ; await delay(100 + 200 * Math.random())) {
      try {
        return (await this.#post(path, id, body)) as T;
      } catch (error) {
        if (Date.now() >= deadline || !RETRIED.includes((error as { code: number | string }).code)) throw error;
      }
    }
  }

  async #post(path: string, id: string, body: object): Promise<unknown> {
    const { url, namespace } = this.#target;
    const call = request(new URL(path, url), {
      method: 'POST',
      headers: { 'Idempotency-Key': id },
      agent: this.#agent,
    });
    const late = Object.assign(new Error(`${url} does not answer`), { code: 'ETIMEDOUT' });
    const timer = setTimeout(() => call.destroy(late), ATTEMPT_MS);
    call.on('close', () => clearTimeout(timer)).on('error', () => {});
    const [response] = await once(call.end(JSON.stringify({ namespace, ...body })), 'response');
    const answer = await json(response);
    if (response.statusCode !== 200) throw Object.assign(new Error(`status ${response.statusCode}`), answer);
    return answer;
  }
}

function parseSelector(text: string): Labels {
  const pairs = text === '' ? [] : text.split(',');
  if (!pairs.every((pair) => /^[\w./-]+=[\w.-]*$/.test(pair))) throw new Error(`"${text}" is not KEY=VALUE,KEY=VALUE`);
  return Object.fromEntries(pairs.map((pair) => pair.split('=')));
}

async function main(): Promise<void> {
  const options = { data: { type: 'string' }, selector: { type: 'string', short: 'l', multiple: true } } as const;
  const { values, positionals } = parseArgs({ options, allowPositionals: true });
  const [id] = positionals;
  if (id === undefined) throw new Error('usage: node matchmaker.ts MATCH_ID [--data TEXT] [-l KEY=VALUE]...');
  const match = { data: values.data, selectors: values.selector?.map(parseSelector) };
  const { ALLOCATOR_URL: url, ALLOCATOR_CERT_DIR: certDir, FLEET_NAMESPACE: namespace } = process.env;
  const { host, port } = await new Matchmaker({ url, certDir, namespace }).claim(id, 10_000, match);
  console.log(`${host} ${port}`);
}

if (import.meta.main) {
  await main().catch((error: Error) => {
    console.error(`matchmaker: ${error.message}`);
    process.exitCode = 1;
  });
}
