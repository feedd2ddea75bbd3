/** Aborts watches at every moment of their start, then ends the connection. An unhandled 'error' event fails the run. */
import { once } from 'node:events';
import { constants, createSecureServer, type ServerHttp2Stream } from 'node:http2';
import type { AddressInfo, Socket } from 'node:net';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { describe, expect, onTestFinished, test } from 'vitest';
import { AgentPools } from '../../../kubernetes/agents.ts';
import type { RestConfig } from '../../../kubernetes/credentials.ts';
import { makeCertificate } from '../../support/certificates.ts';
import { eventually } from '../../support/eventually.ts';

const authority = makeCertificate({ name: 'authority' });
const certificate = makeCertificate({ name: 'server', issuer: authority });

interface Fixture {
  pools: AgentPools;
  config: RestConfig;
  /** The watches that the server is serving. */
  streams: Set<ServerHttp2Stream>;
  sockets: Socket[];
}

async function startFixture(): Promise<Fixture> {
  const streams = new Set<ServerHttp2Stream>();
  const sockets: Socket[] = [];
  const server = createSecureServer(certificate);
  server.on('connection', (socket: Socket) => sockets.push(socket));
  server.on('stream', (stream: ServerHttp2Stream) => {
    streams.add(stream);
    stream.on('error', () => {}).on('close', () => streams.delete(stream));
    if (stream.closed) return;
    stream.respond({ ':status': 200 });
    stream.write('{"type":"BOOKMARK"}\n');
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const pools = new AgentPools(1);
  onTestFinished(async () => {
    await pools.close();
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  const origin = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const tls = { ca: Buffer.from(authority.cert) };
  const config = { origin, basePath: '', proxyUrl: undefined, tls, headers: {}, fingerprint: 'first' };
  return { pools, config, streams, sockets };
}

/** `ended` resolves to the body, or to the error that ends the watch. */
function watch(
  { pools, config }: Fixture,
  signal?: AbortSignal,
): { opened: Promise<unknown>; ended: Promise<unknown> } {
  const opened = pools.for(config).watches.request({ origin: config.origin, path: '/', method: 'GET', signal });
  return { opened, ended: opened.then(({ body }) => body.text()).catch((error: unknown) => error) };
}

async function waitTurns(count: number): Promise<void> {
  for (let turn = 0; turn < count; turn++) await nextTurn();
}

async function startAndAbortWatches(fixture: Fixture, turns: number): Promise<void> {
  const controller = new AbortController();
  const watches = [1, 2, 3].map(() => watch(fixture, controller.signal));
  await waitTurns(turns);
  controller.abort();
  for (const { ended } of watches) expect(await ended).toMatchObject({ name: 'AbortError' });
}

const WAIT = { intervalMs: 5 };
const TURNS = [0, 1, 2, 3, 4];

const ENDINGS: Record<string, (fixture: Fixture) => unknown> = {
  'the client is closed': ({ pools }) => pools.close(),
  'the credentials change': ({ pools, config, streams }) => {
    pools.for({ ...config, fingerprint: 'second' });
    // The old connection closes when its last watch ends.
    [...streams][0]?.end();
  },
  'the connection is reset': ({ sockets }) => sockets[0]?.resetAndDestroy(),
  'the server sends GOAWAY with an error': ({ streams }) =>
    [...streams][0]?.session?.goaway(constants.NGHTTP2_INTERNAL_ERROR),
};

describe.each(TURNS)('watches that are aborted after %i turns of the event loop', (abortTurns) => {
  test('end on the server too, and leave the other watches running', async () => {
    const fixture = await startFixture();
    await watch(fixture).opened;
    await startAndAbortWatches(fixture, abortTurns);
    // The server handles requests in order, so it has seen the aborted ones when this one opens.
    await watch(fixture).opened;
    await eventually('two watches remain', () => fixture.streams.size, { ...WAIT, until: (size) => size === 2 });
    expect(fixture.sockets).toHaveLength(1);
  });

  test.each(Object.entries(ENDINGS))('cause no unhandled error when %s', async (_, end) => {
    for (const endTurns of TURNS) {
      const fixture = await startFixture();
      const running = watch(fixture);
      await running.opened;
      await startAndAbortWatches(fixture, abortTurns);
      await waitTurns(endTurns);
      await end(fixture);
      await running.ended;
      await eventually('the connection is closed', () => fixture.sockets.every(({ closed }) => closed), WAIT);
    }
  });
});
