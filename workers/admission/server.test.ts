import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Agent, request } from 'undici';
import { expect, onTestFinished, test, vi } from 'vitest';
import { measureWeb } from '../../activities/hooks/providers/web.ts';
import { makeCertificate } from '../../test/support/certificates.ts';
import { eventually } from '../../test/support/eventually.ts';
import { catchProviderError, ProviderFixture } from '../../test/support/fixtures/provider.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import { type AdmissionPlugin, ALLOWED } from './plugin.ts';
import { type AdmissionServerOptions, MAX_BODY_BYTES, startAdmissionServer } from './server.ts';

useTestClock('ticking');

const CERTIFICATE = makeCertificate({ name: 'first' });
const EVICTION = JSON.stringify({
  apiVersion: 'admission.k8s.io/v1',
  request: { uid: 'u', operation: 'CREATE', subResource: 'eviction' },
});
const PLUGINS = new Map<string, AdmissionPlugin>([
  ['allow', () => ALLOWED],
  ['throw', () => Promise.reject(new Error('a bug'))],
  ['hang', () => new Promise(() => {})],
]);

async function serve(options: Partial<AdmissionServerOptions> = {}) {
  const certDir = mkdtempSync(join(tmpdir(), 'holdfast-admission-'));
  onTestFinished(() => rmSync(certDir, { recursive: true }));
  const write = (name: string, text: string) => writeFileSync(join(certDir, name), text);
  write('tls.crt', CERTIFICATE.cert);
  write('tls.key', CERTIFICATE.key);
  const log = { info: vi.fn(), warn: vi.fn() };
  const server = await startAdmissionServer({
    listen: { host: '127.0.0.1', port: 0 },
    plugins: PLUGINS,
    timeoutMsOf: () => 50,
    certificatePollMs: 20,
    shutdownDelayMs: 0,
    onResult: vi.fn(),
    certDir,
    log,
    ...options,
  });
  onTestFinished(() => server.stop());
  const post = async (path: string, body = EVICTION, ca = CERTIFICATE.cert) => {
    const dispatcher = new Agent({ connect: { ca } });
    onTestFinished(() => dispatcher.destroy());
    const reply = await request(`https://127.0.0.1:${server.port}/${path}`, { method: 'POST', body, dispatcher });
    return { code: reply.statusCode, headers: reply.headers, ...((await reply.body.json()) as object) };
  };
  return { server, post, write, log };
}

test.each([
  ['throw', 'a bug'],
  ['hang', 'no decision within 0.05 s'],
])('a request is refused if its plugin does %s', async (path, problem) => {
  const message = `Holdfast could not check this request (${problem}). Repeat it.`;
  const { post } = await serve();
  expect(await post(path)).toMatchObject({ response: { uid: 'u', allowed: false, status: { code: 429, message } } });
});

test.each([
  ['other', 404, '--admission-plugins', EVICTION],
  ['allow', 400, 'JSON', '{'],
  ['allow', 400, 'request.uid', EVICTION.replace('"u"', '1')],
  ['allow', 400, 'larger than', EVICTION.padEnd(MAX_BODY_BYTES + 1)],
])('a bad request to /%s gets %i and mentions %s', async (path, code, message, body) => {
  const { post } = await serve();
  expect(await post(path, body)).toMatchObject({ code, message: expect.stringContaining(message) });
  expect(await post('allow?timeout=10s')).toMatchObject({ response: { allowed: true } });
});

test('refuses the request of a hook without running the plugin', async () => {
  const plugin = vi.fn(() => ALLOWED);
  const { server } = await serve({ plugins: new Map([['allow', plugin]]) });
  const hooks = new ProviderFixture();
  onTestFinished(() => hooks.close());
  const url = `https://127.0.0.1:${server.port}/allow`;
  const measuring = measureWeb({ url, method: 'POST', body: EVICTION, tls: { ca: CERTIFICATE.cert } }, hooks.context());
  expect(await catchProviderError(measuring)).toContain('HTTP status 403');
  expect(plugin).not.toHaveBeenCalled();
});

test('serves a rotated certificate once its key matches', async () => {
  const { post, write, log } = await serve();
  const next = makeCertificate({ name: 'next' });
  write('tls.crt', next.cert);
  await eventually('the mismatch is logged', () => log.warn.mock.calls.length > 0);
  expect(await post('allow')).toMatchObject({ code: 200 });
  write('tls.key', next.key);
  expect(await eventually('it is served', () => post('allow', EVICTION, next.cert))).toMatchObject({ code: 200 });
});

test('leaves no idle connection, which could break before the next review', async () => {
  const { post } = await serve();
  expect(await post('allow')).toMatchObject({ code: 200, headers: { connection: 'close' } });
});

test('keeps serving while it stops', async () => {
  const { server, post } = await serve({ shutdownDelayMs: 5_000 });
  const stopped = server.stop();
  expect(await post('allow')).toMatchObject({ code: 200 });
  vi.setTimerTickMode('nextTimerAsync');
  await stopped;
});

test('names the flag if it cannot start', async () => {
  await expect(serve({ certDir: import.meta.dirname })).rejects.toThrow('--admission-cert-dir');
  const { port } = (await serve()).server;
  await expect(serve({ listen: { host: '127.0.0.1', port } })).rejects.toThrow('--admission-listen');
});
