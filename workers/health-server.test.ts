import { networkInterfaces } from 'node:os';
import { expect, onTestFinished, test } from 'vitest';
import { startHealthServer } from './health-server.ts';

const LOOPBACK = (networkInterfaces().lo ?? []).map(({ family }) => (family === 'IPv6' ? '[::1]' : '127.0.0.1'));

test.each(LOOPBACK)('serves probes on %s if the host is empty', async (host) => {
  const source = { unhealthy: () => [], unready: () => [], metrics: async () => ({ contentType: '', text: '' }) };
  const server = await startHealthServer({ host: '', port: 0 }, source);
  onTestFinished(() => server.stop());
  expect((await fetch(`http://${host}:${new URL(server.url).port}/healthz`)).status).toBe(200);
});
