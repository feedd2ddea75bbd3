/** How restic reaches a bucket: by host name, and over HTTPS. A server on loopback forwards to the S3 server. */
import { once } from 'node:events';
import { createServer, type RequestListener, request, type Server } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { S3_DOMAIN } from '../../../devstack/s3.ts';
import { TIME_LIMITS } from '../../../vm-agent/restic/stall.ts';
import { makeCertificate } from '../../support/certificates.ts';
import { describeWith } from '../../support/prerequisites.ts';
import {
  createDirectories,
  createDisk,
  RESTIC_PREREQUISITES,
  succeeded,
  TestRepository,
  useRestic,
  wrapRestic,
} from './restic-repository.ts';

const forwardTo =
  ({ url }: TestRepository): RequestListener =>
  (incoming, response) => {
    const { hostname, port } = new URL(url.replace('s3:', ''));
    const { method, headers, url: path } = incoming;
    const outgoing = request({ hostname, port, method, headers, path }, (answer) =>
      answer.pipe(response.writeHead(answer.statusCode!, answer.headers)),
    );
    incoming.pipe(outgoing.on('error', () => response.destroy()));
  };

async function listen(server: Server) {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

describeWith(RESTIC_PREREQUISITES, 'the endpoint of a bucket', () => {
  useRestic();

  test('virtualHostedStyle puts the bucket in the host name of every request', async () => {
    const repository = new TestRepository();
    const hosts = new Set<string | undefined>();
    const proxy = createServer(forwardTo(repository)).on('request', ({ headers }) => hosts.add(headers.host));
    // With a proxy, restic resolves no name.
    const program = wrapRestic(`HTTP_PROXY=http://${await listen(proxy)} exec "$restic" "$@"`);
    const url = `s3:http://${S3_DOMAIN}/backups/${repository.path}`;
    repository.location = { url, virtualHostedStyle: true };
    await repository.list({ mayInitialize: true }, { program });
    const snapshot = await repository.backUp({ 'root.qcow2': await createDisk() }, { program });
    succeeded(await repository.restore(snapshot, createDirectories(), {}, { program }));
    expect([...hosts]).toEqual([`backups.${S3_DOMAIN}`]);
    hosts.clear();
    repository.location = { url };
    expect(await repository.list({ known: [snapshot] }, { program })).toMatchObject({ total: 1 });
    expect([...hosts]).toEqual([S3_DOMAIN]);
  });

  test('HTTPS trusts the authority in ca.crt, and no other', async () => {
    const repository = new TestRepository();
    const issuer = makeCertificate({ name: 'storage' });
    const { cert, key } = makeCertificate({ name: 's3', issuer });
    const server = createTlsServer({ cert, key }, forwardTo(repository));
    const address = await listen(server);
    repository.location = { url: `s3:https://${address}/backups/${repository.path}` };
    const secret = { 'ca.crt': issuer.cert };
    await repository.list({ mayInitialize: true }, { secret });
    const snapshot = await repository.backUp({ 'root.qcow2': await createDisk() }, { secret });
    succeeded(await repository.restore(snapshot, createDirectories(), {}, { secret }));
    const limits = { ...TIME_LIMITS };
    // restic would repeat the handshake until this limit.
    server.once('tlsClientError', () => Object.assign(limits, { openMs: 0 }));
    const untrusted = { secret: { 'ca.crt': makeCertificate({ name: 'other' }).cert }, limits };
    expect(await repository.restore(snapshot, createDirectories(), {}, untrusted)).toMatchObject({
      reason: 'RepositoryUnreachable',
    });
  });
});
