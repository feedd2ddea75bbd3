/** TLS verification, the address policy after DNS resolution, and connection reuse. */
import { createServer as createHttpServer, type Server } from 'node:http';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { ProviderTls } from '../../../crds/provider.ts';
import { makeCertificate } from '../../../test/support/certificates.ts';
import { eventually } from '../../../test/support/eventually.ts';
import { catchProviderError, ProviderFixture } from '../../../test/support/fixtures/provider.ts';
import { useTestClock } from '../../../test/support/test-clock.ts';
import { measureWeb } from '../providers/web.ts';
import { HookAgents } from './agents.ts';

useTestClock('ticking');

const authority = makeCertificate({ name: 'tests' });
const good = makeCertificate({ name: 'good', issuer: authority });
const expired = makeCertificate({ name: 'expired', issuer: authority, notAfter: new Date(Date.now() - 60_000) });
const servers: Server[] = [];
const fixture = new ProviderFixture();

const listen = async (server: Server): Promise<number> => {
  servers.push(server);
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  return (server.address() as AddressInfo).port;
};

let goodPort: number;
let expiredPort: number;

beforeAll(async () => {
  const respond = (_request: unknown, response: { end(text: string): unknown }) => response.end('"fine"');
  goodPort = await listen(createServer(good, respond));
  expiredPort = await listen(createServer(expired, respond));
  fixture.secrets.ca = { 'ca.crt': authority.cert, other: 'no certificate' };
});

afterAll(async () => {
  await fixture.close();
  for (const server of servers) {
    server.closeAllConnections();
    await new Promise((resolve) => server.close(resolve));
  }
});

describe('TLS', () => {
  const measure = (port: number, tls?: ProviderTls, host = '127.0.0.1') =>
    measureWeb({ url: `https://${host}:${port}/`, tls }, fixture.context());

  it.each<[string, ProviderTls]>([
    ['a CA in the metric', { ca: authority.cert }],
    ['a CA in a Secret', { caSecret: { name: 'ca', key: 'ca.crt' } }],
    ['any certificate with insecureSkipVerify', { insecureSkipVerify: true }],
  ])('trusts %s', async (_name, tls) => {
    expect(await measure(goodPort, tls)).toEqual({ value: 'fine' });
  });

  it('rejects an unknown CA even after another metric trusted it for the same host', async () => {
    expect(await measure(goodPort, { ca: authority.cert })).toEqual({ value: 'fine' });
    const problem = await catchProviderError(measure(goodPort));
    expect(problem).toMatch(/^the certificate is not trusted \(\w+\) \(provider\.web\.url: GET https:/);
  });

  it('describes certificate errors', async () => {
    const tls = { ca: authority.cert };
    expect(await catchProviderError(measure(expiredPort, tls))).toMatch(/^the certificate has expired /);
    expect(await measure(expiredPort, { insecureSkipVerify: true })).toEqual({ value: 'fine' });
    expect(await catchProviderError(measure(goodPort, tls, '127.0.0.2'))).toMatch(/^the connection is refused /);
  });

  it.each<[ProviderTls, string]>([
    [{ ca: 'hello' }, 'provider.web.tls.ca: no PEM certificate found'],
    [{ caSecret: { name: 'ca', key: 'other' } }, 'provider.web.tls.caSecret: no PEM certificate found'],
    [{ caSecret: { name: 'ca', key: 'none' } }, 'provider.web.tls.caSecret: Secret default/ca has no key none'],
    [{ caSecret: { name: 'gone', key: 'x' } }, 'provider.web.tls.caSecret: Secret default/gone does not exist'],
  ])('rejects %j', async (tls, want) => {
    expect(await catchProviderError(measure(goodPort, tls))).toBe(want);
  });
});

describe('addresses', () => {
  // These use loopback, so that a broken check cannot reach a real metadata service. addresses.test.ts covers the defaults.
  it.each(['127.0.0.1', '[::1]', '0x7f000001', '[::ffff:7f00:1]'])(
    'does not connect to the denied address %s',
    async (host) => {
      const strict = new ProviderFixture({ deny: ['127.0.0.0/8', '::1'], allow: [] });
      const error = await catchProviderError(measureWeb({ url: `http://${host}:${goodPort}/` }, strict.context()));
      expect(error).toContain('which hooks may not access');
      await strict.close();
    },
  );

  it('checks the resolved addresses of a hostname when connecting', async () => {
    const strict = new ProviderFixture({ deny: ['127.0.0.0/8', '::1'], allow: [] });
    const problem = await catchProviderError(measureWeb({ url: `https://localhost:${goodPort}/` }, strict.context()));
    expect(problem).toMatch(
      /the host resolves to (127\.0\.0\.1|::1), which hooks may not access \(--hook-deny, --hook-allow\) \(provider/,
    );
    await strict.close();
  });

  it.each([
    ['ENOTFOUND', 'the host name is not known'],
    ['EAI_AGAIN', 'the host name could not be looked up'],
  ])('reports a failed DNS lookup (%s)', async (code, message) => {
    const agents = new HookAgents({ lookUp: () => Promise.reject(Object.assign(new Error(code), { code })) });
    const { ports, ...context } = fixture.context();
    const measuring = measureWeb({ url: 'http://game.example/' }, { ...context, ports: { ...ports, agents } });
    expect(await catchProviderError(measuring)).toBe(`${message} (provider.web.url: GET http://game.example/)`);
    await agents.close();
  });

  it('rejects a certificate for another host', async () => {
    const agents = new HookAgents({ lookUp: async () => [{ address: '127.0.0.1', family: 4 }] });
    const { ports, ...context } = fixture.context();
    const url = `https://game.example:${goodPort}/`;
    const measuring = measureWeb({ url, tls: { ca: authority.cert } }, { ...context, ports: { ...ports, agents } });
    expect(await catchProviderError(measuring)).toBe(
      `the certificate is for another host (provider.web.url: GET ${url})`,
    );
    await agents.close();
  });

  it('rejects addresses outside the allow list', async () => {
    const strict = new ProviderFixture({ deny: [], allow: ['10.0.0.0/8'] });
    const problem = await catchProviderError(measureWeb({ url: `https://127.0.0.1:${goodPort}/` }, strict.context()));
    expect(problem).toContain('the host resolves to 127.0.0.1');
    await strict.close();
  });
});

describe('connections', () => {
  it('reuses connections', async () => {
    let connections = 0;
    const server = createHttpServer((_request, response) => response.end('1'));
    server.on('connection', () => {
      connections += 1;
    });
    const port = await listen(server);
    for (let time = 0; time < 20; time += 1) await measureWeb({ url: `http://127.0.0.1:${port}/` }, fixture.context());
    // A second connection opens if the first is not yet idle when the next request starts.
    expect(connections).toBeLessThanOrEqual(2);
  });

  it('hanging requests do not block others to the same host', async () => {
    let pending = 0;
    const server = createHttpServer(({ url }, response) => {
      if (url === '/good') response.end('1');
      else pending += 1;
    });
    const port = await listen(server);
    const abort = new AbortController();
    const measure = (path: string, signal?: AbortSignal) =>
      measureWeb(
        { url: `http://127.0.0.1:${port}${path}`, timeoutSeconds: 600 },
        fixture.context({}, signal && { signal }),
      );
    const hung = Array.from({ length: 100 }, () => catchProviderError(measure('/never', abort.signal)));
    await eventually('all requests arrive', () => pending === hung.length);
    expect(await measure('/good')).toEqual({ value: '1' });
    abort.abort(new Error('enough'));
    expect(new Set(await Promise.all(hung))).toEqual(new Set(['enough']));
  });

  it('shares concurrent lookups of a hostname and does not cache the result', async () => {
    const lookups: string[] = [];
    const resolvers: (() => void)[] = [];
    const agents = new HookAgents({
      lookUp: (name) => {
        lookups.push(name);
        return new Promise((resolve) => resolvers.push(() => resolve([{ address: '127.0.0.1', family: 4 }])));
      },
    });
    const { ports, ...context } = fixture.context();
    const agentContext = { ...context, ports: { ...ports, agents } };
    const server = createHttpServer((_request, response) => response.setHeader('connection', 'close').end('1'));
    const url = `http://game.example:${await listen(server)}/`;
    for (const round of [1, 2]) {
      const measuring = Array.from({ length: 20 }, () => measureWeb({ url }, agentContext));
      await eventually('the name is looked up', () => lookups.length === round);
      resolvers.pop()?.();
      expect(new Set((await Promise.all(measuring)).map((result) => JSON.stringify(result)))).toEqual(
        new Set(['{"value":"1"}']),
      );
    }
    expect(lookups).toEqual(['game.example', 'game.example']);
    await agents.close();
  });

  it('retries a GET, but not a POST, if the server closes without responding', async () => {
    let requestCount = 0;
    const server = createHttpServer((_request, response) => {
      requestCount += 1;
      if (requestCount === 1) response.socket?.destroy();
      else response.end('1');
    });
    const port = await listen(server);
    const url = `http://127.0.0.1:${port}/`;
    expect(await measureWeb({ url }, fixture.context())).toEqual({ value: '1' });
    requestCount = 0;
    const problem = await catchProviderError(measureWeb({ url, method: 'POST' }, fixture.context()));
    expect([problem, requestCount]).toEqual([
      `the connection was closed before the response was complete (provider.web.url: POST ${url})`,
      1,
    ]);
  });

  it('evicts the least recently used agent', async () => {
    const trusts = Array.from({ length: 40 }, () => ({ ca: makeCertificate({ name: 'one of many' }).cert }));
    const route = (trust?: { ca: string }) => fixture.agents.route(new URL(`https://127.0.0.1:${goodPort}`), trust);
    const [first, ...others] = await Promise.all(trusts.map(route));
    expect(new Set(others).size).toBe(39);
    expect(await route(trusts[0])).not.toBe(first);
    expect(await route(trusts[39])).toBe(others.at(-1));
  });
});
