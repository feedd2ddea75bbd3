import { createServer } from 'node:http';
import { expect, it, onTestFinished } from 'vitest';
import { kubeconfigFor } from '../test/support/fixtures/kubeconfig.ts';
import { listenForTest } from '../test/support/loopback-server.ts';
import { Credentials } from './credentials.ts';
import { ProxySettings } from './proxy.ts';
import { Transport } from './transport.ts';

const PROXY = 'http://proxy.test:3128/';

it.each<[Record<string, string>, string, string | undefined]>([
  [{}, 'https://game.test', undefined],
  [{ HTTPS_PROXY: PROXY }, 'https://game.test', PROXY],
  [{ HTTPS_PROXY: PROXY }, 'http://game.test', undefined],
  [{ http_proxy: 'proxy.test:3128' }, 'http://game.test', PROXY],
  [{ HTTP_PROXY: PROXY, http_proxy: 'other.test' }, 'http://game.test', PROXY],
  [{ HTTP_PROXY: 'socks5://proxy.test' }, 'http://game.test', undefined],
])('%j sends %s to %s', (env, url, want) => {
  expect(new ProxySettings(env).for(new URL(url))).toBe(want);
});

it.each<[noProxy: string, direct: string[], proxied: string[]]>([
  ['', ['localhost:80', '127.0.0.9', '[::1]'], ['game.test']],
  ['*', ['game.test', '10.0.0.1'], []],
  ['a.test, Game.test', ['game.test', 'eu.game.test'], ['endgame.test']],
  ['.svc,*.local', ['game.svc', 'game.local'], ['svc', 'local']],
  ['game.test:80,[fd00::1]:81', ['game.test', '[fd00::1]:81'], ['game.test:81', '[fd00::1]']],
  ['10.0.0.0/8,fd00::/8,192.0.2.1', ['10.1.2.3:8080', '[fd00::5]', '192.0.2.1'], ['192.0.2.2', '[fc00::5]']],
  ['10.0.0.0/33,10.0.0.0/', [], ['10.0.0.0']],
])('NO_PROXY=%s', (noProxy, direct, proxied) => {
  const settings = new ProxySettings({ HTTP_PROXY: PROXY, NO_PROXY: noProxy });
  expect([...direct, ...proxied].filter((host) => settings.for(new URL(`http://${host}`)))).toEqual(proxied);
});

it('calls the API server through HTTPS_PROXY, unless the kubeconfig has a proxy-url', async () => {
  const tunnels: string[] = [];
  const proxy = createServer().on('connect', ({ url = '' }, socket) => {
    tunnels.push(url);
    socket.end('HTTP/1.1 403 Forbidden\r\n\r\n');
  });
  const env = { HTTPS_PROXY: `127.0.0.1:${await listenForTest(proxy)}`, NO_PROXY: 'other.test' };
  const transport = new Transport({ kubeconfigText: kubeconfigFor({}), env, userAgent: 'test', connections: 1 });
  onTestFinished(() => transport.close());
  await expect(transport.send({ method: 'GET', path: '/version' }, { timeoutMs: 60_000 })).rejects.toThrow('failed');
  expect(tunnels).toEqual(['api.test:443']);
  const explicit = new Credentials({ kubeconfigText: kubeconfigFor({ 'proxy-url': PROXY }), env });
  expect((await explicit.current()).proxyUrl).toBe(PROXY);
});
