/** Denied endpoints and proxies. DNS is faked, and every connection goes to a loopback server that the test starts. */
import { createServer } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { connect, type Socket } from 'node:net';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { WebProvider } from '../../../crds/provider.ts';
import { ProxySettings } from '../../../kubernetes/proxy.ts';
import { makeCertificate } from '../../../test/support/certificates.ts';
import { catchProviderError, ProviderFixture } from '../../../test/support/fixtures/provider.ts';
import { listenForTest } from '../../../test/support/loopback-server.ts';
import { useTestClock } from '../../../test/support/test-clock.ts';
import { measureWeb } from '../providers/web.ts';
import { AddressPolicy } from './addresses.ts';
import { HookAgents } from './agents.ts';
import { type EndpointRule, expandEndpointRules, parseEndpointRule } from './endpoints.ts';
import { ConnectionGuard, type LookUp } from './guard.ts';

useTestClock('ticking');

const DENIED = '(--hook-deny-endpoints)';
const NAMES: Record<string, string> = { 'temporal.test': '127.0.0.1', 'alias.test': '127.0.0.1' };
const lookUp: LookUp = async (name) => {
  const address = NAMES[name];
  if (address !== undefined) return [{ address, family: 4 }];
  throw Object.assign(new Error(name), { code: name === 'outage.test' ? 'EAI_AGAIN' : 'ENOTFOUND' });
};

function measure(options: ConstructorParameters<typeof HookAgents>[0], web: WebProvider): Promise<string> {
  const agents = new HookAgents({ lookUp, ...options });
  onTestFinished(() => agents.close());
  const { ports, ...context } = new ProviderFixture().context();
  return catchProviderError(measureWeb(web, { ...context, ports: { ...ports, agents } }));
}

async function startServer(): Promise<{ port: number; urls: string[] }> {
  const urls: string[] = [];
  const server = createServer(({ url = '' }, response) => response.end(String(urls.push(url))));
  return { port: await listenForTest(server), urls };
}

describe('endpoints', () => {
  it.each(['temporal.test', 'alias.test', '127.0.0.1', '0x7f000001', '[::ffff:7f00:1]'])(
    "denies Temporal's port as %s, but not another port of that host",
    async (host) => {
      const [temporal, game] = [await startServer(), await startServer()];
      const deniedEndpoints = expandEndpointRules(['temporal'], `temporal.test:${temporal.port}`);
      expect(await measure({ deniedEndpoints }, { url: `http://${host}:${temporal.port}/` })).toContain(DENIED);
      await measure({ deniedEndpoints }, { url: `http://alias.test:${game.port}/` });
      expect([temporal.urls, game.urls]).toEqual([[], ['/']]);
    },
  );

  it.each([
    ['*', DENIED],
    ['127.0.0.2', DENIED],
    ['0.0.0.0', DENIED],
    ['outage.test', 'could not be looked up'],
    ['unknown.test', 'no problem'],
  ])('a rule for the host %s gives "%s"', async (host, want) => {
    const { port } = await startServer();
    expect(await measure({ deniedEndpoints: [{ host, port }] }, { url: `http://127.0.0.1:${port}/` })).toContain(want);
  });

  it('tells remote hosts apart, and knows the default ports', async () => {
    const guard = new ConnectionGuard(new AddressPolicy(), [{ host: '192.0.2.1', port: 443 }], lookUp);
    await expect(guard.resolve(new URL('https://192.0.2.1/'))).rejects.toThrow(DENIED);
    for (const url of ['http://192.0.2.1/', 'https://192.0.2.2/', 'https://127.0.0.1/']) {
      expect(await guard.resolve(new URL(url))).toHaveLength(1);
    }
  });

  it.each([
    ['Frontend:443', 'frontend', [443, 7233, 7243, 8233]],
    ['[fd00::1]:7233', 'fd00::1', [7233, 7243, 8233]],
    ['frontend', 'frontend', [7233, 7243, 8233]],
  ])('expands the Temporal address %s', (address, host, ports) => {
    expect(expandEndpointRules(['temporal'], address)).toEqual(ports.map((port) => ({ host, port })));
  });

  it.each<[string, EndpointRule | undefined]>([
    ['UI.temporal:8080', { host: 'ui.temporal', port: 8080 }],
    ['[::1]:1', { host: '::1', port: 1 }],
    ['*:7243', { host: '*', port: 7243 }],
    ['ui', undefined],
    ['ui:0', undefined],
    ['ui:65536', undefined],
  ])('parses %s', (text, want) => {
    expect(parseEndpointRule(text)).toEqual(want);
  });
});

describe('proxies', () => {
  const through = (port: number, env: object = {}) =>
    new ProxySettings({ HTTP_PROXY: `127.0.0.1:${port}`, HTTPS_PROXY: `127.0.0.1:${port}`, ...env });

  it('forwards http requests, also for a name that only the proxy knows, unless NO_PROXY matches', async () => {
    const [proxy, game] = [await startServer(), await startServer()];
    const proxies = through(proxy.port, { NO_PROXY: 'alias.test' });
    await measure({ proxies }, { url: 'http://outside.test/players' });
    await measure({ proxies }, { url: `http://alias.test:${game.port}/players` });
    expect([proxy.urls, game.urls]).toEqual([['http://outside.test/players'], ['/players']]);
  });

  it("tunnels https requests, and applies the metric's TLS settings to the target", async () => {
    const port = await listenForTest(createTlsServer(makeCertificate({ name: 'game' }), (_, reply) => reply.end('7')));
    const tunnels: string[] = [];
    const proxy = createServer().on('connect', ({ url = '' }, socket: Socket) => {
      tunnels.push(url);
      socket.on('error', () => undefined).write('HTTP/1.1 200 OK\r\n\r\n');
      socket.pipe(connect(port, '127.0.0.1').on('error', () => undefined)).pipe(socket);
    });
    const proxies = through(await listenForTest(proxy));
    const url = 'https://outside.test/';
    expect(await measure({ proxies }, { url, tls: { insecureSkipVerify: true } })).toBe('no problem: {"value":"7"}');
    expect(await measure({ proxies }, { url })).toContain('the certificate is not trusted');
    expect(tunnels).toEqual(['outside.test:443', 'outside.test:443']);
  });

  it('checks the target before it calls the proxy', async () => {
    const proxy = await startServer();
    const proxies = through(proxy.port);
    const url = `http://alias.test:${proxy.port}/`;
    const denying = new AddressPolicy({ deny: ['127.0.0.1'], allow: [] });
    const restricted = new AddressPolicy({ deny: [], allow: ['127.0.0.1'] });
    const deniedEndpoints = [{ host: 'temporal.test', port: proxy.port }];
    expect(await measure({ proxies, policy: denying }, { url })).toContain('which hooks may not access');
    expect(await measure({ proxies, deniedEndpoints }, { url })).toContain(DENIED);
    expect(await measure({ proxies, policy: restricted }, { url: 'http://outside.test/' })).toContain('is not known');
    expect(proxy.urls).toEqual([]);
  });
});
