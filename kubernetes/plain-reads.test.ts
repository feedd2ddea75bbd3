import type { RequestListener } from 'node:http';
import { createServer } from 'node:https';
import { expect, onTestFinished, test } from 'vitest';
import { makeCertificate } from '../test/support/certificates.ts';
import { kubeconfigFor } from '../test/support/fixtures/kubeconfig.ts';
import { listenForTest } from '../test/support/loopback-server.ts';
import { Transport } from './transport.ts';

const certificate = makeCertificate({ name: 'api' });

/** Returns a function that sends one GET. */
async function serve(listener: RequestListener, authority = certificate) {
  const server = `https://127.0.0.1:${await listenForTest(createServer(certificate, listener))}/base`;
  const kubeconfigText = kubeconfigFor({ server, 'certificate-authority-data': btoa(authority.cert) });
  const transport = new Transport({ kubeconfigText, userAgent: 'test', connections: 1, isShortLived: true });
  onTestFinished(() => transport.close());
  return (signal?: AbortSignal) => transport.send({ method: 'GET', path: '/version' }, { timeoutMs: 600_000, signal });
}

test('repeats a 401, and keeps the warnings apart', async () => {
  let requests = 0;
  const get = await serve(({ url }, response) => {
    response.setHeader('warning', ['299 - "a"', '299 - "b"']);
    response.writeHead(++requests === 1 ? 401 : 200).end(url);
  });
  expect(await get()).toMatchObject({ status: 200, body: '/base/version', warnings: ['299 - "a"', '299 - "b"'] });
});

test('sends nothing to a server of another authority', async () => {
  const get = await serve((_, response) => response.end(), makeCertificate({ name: 'other' }));
  await expect(get()).rejects.toMatchObject({ reason: 'network', sent: false });
});

test('a response that is cut off fails', async () => {
  const get = await serve((_, response) => response.write('{', () => response.destroy()));
  await expect(get()).rejects.toMatchObject({ reason: 'network' });
});

test('a signal ends a response that hangs', async () => {
  const abort = new AbortController();
  const get = await serve((_, response) => response.write('{', () => abort.abort()));
  await expect(get(abort.signal)).rejects.toMatchObject({ reason: 'aborted' });
});
