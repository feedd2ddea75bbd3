import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { expect, onTestFinished, test, vi } from 'vitest';
import { makeCertificate } from '../../test/support/certificates.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import { withScratch } from '../../tools/devstack/scratch.ts';
import { annotateOwnPod } from './own-pod.ts';

useTestClock('ticking');

test('the patch names the pod by UID, uses the current token, and goes only to a trusted server', async () => {
  const issuer = makeCertificate({ name: 'cluster' });
  const { cert, key } = makeCertificate({ name: 'api', issuer });
  const requests: unknown[] = [];
  const server = createServer({ cert, key }, async (request, response) => {
    requests.push([request.url, await json(request)]);
    response.writeHead(request.headers.authorization === 'Bearer current' ? 200 : 401).end();
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => {
    server.close();
    vi.unstubAllEnvs();
  });
  vi.stubEnv('KUBERNETES_SERVICE_HOST', '127.0.0.1');
  vi.stubEnv('KUBERNETES_SERVICE_PORT', String((server.address() as AddressInfo).port));
  vi.stubEnv('POD_NAMESPACE', 'team').stubEnv('POD_NAME', 'vm').stubEnv('POD_UID', 'uid');

  await withScratch(async (credentials) => {
    const annotate = (ca: string, token: string): Promise<void> => {
      writeFileSync(join(credentials, 'ca.crt'), ca);
      writeFileSync(join(credentials, 'token'), token);
      return annotateOwnPod('key', 'value', credentials);
    };
    await expect(annotate(makeCertificate({ name: 'other' }).cert, 'current')).rejects.toThrow('certificate');
    await annotate(issuer.cert, 'current');
    const patch = { metadata: { uid: 'uid', annotations: { key: 'value' } } };
    expect(requests).toEqual([['/api/v1/namespaces/team/pods/vm', patch]]);
    await expect(annotate(issuer.cert, 'expired')).rejects.toThrow('401');
  });
});
