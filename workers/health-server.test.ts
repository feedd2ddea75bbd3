import { once } from 'node:events';
import { connect } from 'node:net';
import { networkInterfaces } from 'node:os';
import { expect, onTestFinished, test } from 'vitest';
import { measureWeb } from '../activities/hooks/providers/web.ts';
import { catchProviderError, ProviderFixture } from '../test/support/fixtures/provider.ts';
import { useTestClock } from '../test/support/test-clock.ts';
import { requestMetrics } from '../tools/devstack/metrics.ts';
import { startHealthServer } from './health-server.ts';
import type { CheckAccess, Verdict } from './metrics/access.ts';

useTestClock('ticking');

const LOOPBACK = (networkInterfaces().lo ?? []).map(({ family }) => (family === 'IPv6' ? '[::1]' : '127.0.0.1'));
const source = { unhealthy: () => [], unready: () => [], metrics: async () => ({ contentType: '', text: 'lobby' }) };
const checkAccess: CheckAccess = async (token, address) => (address === '127.0.0.1' ? (token as Verdict) : 'busy');

test.each(LOOPBACK)('serves probes on %s if the host is empty', async (host) => {
  const server = await startHealthServer({ host: '', port: 0 }, source, checkAccess);
  onTestFinished(() => server.stop());
  expect((await fetch(`http://${host}:${new URL(server.url).port}/healthz`)).status).toBe(200);
});

test('refuses the request of a hook', async () => {
  const server = await startHealthServer({ host: '127.0.0.1', port: 0 }, source, checkAccess);
  const hooks = new ProviderFixture();
  onTestFinished(() => server.stop());
  onTestFinished(() => hooks.close());
  const measuring = measureWeb({ url: `${server.url}/metrics` }, hooks.context());
  expect(await catchProviderError(measuring)).toContain('HTTP status 403');
});

test('serves the metrics only over TLS, to a token that is allowed', async () => {
  const server = await startHealthServer({ host: '127.0.0.1', port: 0 }, source, checkAccess);
  onTestFinished(() => server.stop());
  expect(await requestMetrics(server.url, 'allowed')).toEqual({ status: 200, text: 'lobby' });
  const tokens = [undefined, 'unauthorized', 'forbidden', 'busy', 'unknown'];
  const refusals = await Promise.all(tokens.map((token) => requestMetrics(server.url, token)));
  expect(refusals.map(({ status }) => status)).toEqual([401, 401, 403, 429, 503]);
  expect((await fetch(`${server.url}/metrics`, { headers: { authorization: 'Bearer allowed' } })).status).toBe(426);
});

test.each(['', '\x16', '\x16 is no handshake', 'no request\r\n\r\n'])(
  'closes a connection that sends only %j',
  async (bytes) => {
    const server = await startHealthServer({ host: '127.0.0.1', port: 0 }, source, checkAccess);
    onTestFinished(() => server.stop());
    await once(
      connect(Number(new URL(server.url).port), '127.0.0.1')
        .resume()
        .end(bytes),
      'close',
    );
    expect((await fetch(`${server.url}/healthz`)).status).toBe(200);
  },
);
