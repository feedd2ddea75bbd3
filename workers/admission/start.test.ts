import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Registry } from 'prom-client';
import { Agent, request } from 'undici';
import { expect, onTestFinished, test, vi } from 'vitest';
import { createClocks } from '../../kubernetes/clocks.ts';
import { makeCertificate } from '../../test/support/certificates.ts';
import { apiError } from '../../test/support/fixtures/fake-cluster.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import type { PodRemovalPorts } from './judge-stop.ts';
import { startAdmission } from './start.ts';

useTestClock('ticking');

const { cert, key } = makeCertificate({ name: 'admission' });
const EVICTION = JSON.stringify({
  apiVersion: 'admission.k8s.io/v1',
  request: { uid: 'u', operation: 'CREATE', subResource: 'eviction', object: { metadata: { name: 'plain' } } },
});

/** Starts a server whose client runs `onFirstRequest`, evicts an unprotected pod, and returns the counted results. */
async function evictAfterStart(onFirstRequest: () => Promise<unknown>, namespaces?: string[]) {
  const certDir = mkdtempSync(join(tmpdir(), 'holdfast-admission-'));
  onTestFinished(() => rmSync(certDir, { recursive: true }));
  writeFileSync(join(certDir, 'tls.crt'), cert);
  writeFileSync(join(certDir, 'tls.key'), key);
  const pod = { metadata: { name: 'plain' }, spec: {} };
  const get = vi.fn(async () => pod).mockImplementationOnce(() => onFirstRequest().then(() => pod));
  const clocks = createClocks(Date.now);
  const ports = {
    client: { get },
    log: { warn: () => {} },
    clocks,
    nowMs: clocks.serverMs,
  } as unknown as PodRemovalPorts;
  const listen = { host: '127.0.0.1', port: 0 };
  const registry = new Registry();
  const server = await startAdmission(
    {
      plugins: ['pod-removal'],
      listen,
      certDir,
      resultValidMs: 60_000,
      trustsRequests: false,
    },
    { ...ports, namespaces },
    registry,
  );
  const dispatcher = new Agent({ connect: { ca: cert } });
  onTestFinished(async () => {
    await dispatcher.destroy();
    vi.setTimerTickMode('nextTimerAsync');
    await server.stop();
  });
  const reply = await request(`https://127.0.0.1:${server.port}/pod-removal`, {
    method: 'POST',
    body: EVICTION,
    dispatcher,
  });
  await reply.body.dump();
  if (namespaces !== undefined) expect(get).toHaveBeenCalledOnce();
  return (await registry.getMetricsAsJSON()).flatMap(({ values }) => values.map(({ labels }) => labels.result));
}

test('a client that is slow to set up does not make the first review time out', async () => {
  expect(await evictAfterStart(() => vi.advanceTimersByTimeAsync(7_000))).toEqual(['allowed']);
});

test('starts while the API server is unavailable', async () => {
  expect(await evictAfterStart(() => Promise.reject(apiError('unavailable')))).toEqual(['allowed']);
});

test('reads nothing for an eviction outside its namespaces', async () => {
  expect(await evictAfterStart(async () => {}, ['team-a'])).toEqual(['allowed']);
});
