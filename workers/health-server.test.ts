import { networkInterfaces } from 'node:os';
import { expect, onTestFinished, test } from 'vitest';
import { measureWeb } from '../activities/hooks/providers/web.ts';
import { catchProviderError, ProviderFixture } from '../test/support/fixtures/provider.ts';
import { useTestClock } from '../test/support/test-clock.ts';
import { startHealthServer } from './health-server.ts';

useTestClock('ticking');

const LOOPBACK = (networkInterfaces().lo ?? []).map(({ family }) => (family === 'IPv6' ? '[::1]' : '127.0.0.1'));
const source = { unhealthy: () => [], unready: () => [], metrics: async () => ({ contentType: '', text: '' }) };

test.each(LOOPBACK)('serves probes on %s if the host is empty', async (host) => {
  const server = await startHealthServer({ host: '', port: 0 }, source);
  onTestFinished(() => server.stop());
  expect((await fetch(`http://${host}:${new URL(server.url).port}/healthz`)).status).toBe(200);
});

test('refuses the request of a hook', async () => {
  const server = await startHealthServer({ host: '127.0.0.1', port: 0 }, source);
  const hooks = new ProviderFixture();
  onTestFinished(() => server.stop());
  onTestFinished(() => hooks.close());
  const measuring = measureWeb({ url: `${server.url}/metrics` }, hooks.context());
  expect(await catchProviderError(measuring)).toContain('HTTP status 403');
});
