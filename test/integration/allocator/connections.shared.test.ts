/**
 * Who may connect, and the limits. No pod is needed: "nothing is free" shows that a request was served. The tests poll for that
 * answer, because an allocator withholds it for a moment after its process has stalled: its watch counts as stale then.
 */
import { rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, test, vi } from 'vitest';
import { ApiError } from '../../../kubernetes/errors.ts';
import { AUTHORITY, connectTo } from '../../support/allocator.ts';
import { type Authority, makeCertificate } from '../../support/certificates.ts';
import { useSharedOperator } from '../../support/shared-operator.ts';
import { useAllocators } from './fixture.ts';

const cluster = useSharedOperator('pods');
const { start } = useAllocators(cluster);

/** The codes of a call over gRPC, HTTP/1.1 and HTTP/2. */
async function tryAll(...[port, identity]: Parameters<typeof connectTo>) {
  await using first = connectTo(port, identity);
  await using second = connectTo(port, identity, true);
  const post = (client: typeof first) => client.post('/gameserverallocation', {}).catch(() => ({ code: 14 }));
  return [await first.grpc('Allocate', {}), await post(first), await post(second)].map(({ code }) => code);
}
const [SERVED, REFUSED] = [8, 14].map((code) => [code, code, code]);

test('only trusted certificates are served, and the set changes without a restart', async () => {
  await using allocator = await start();
  const { port, clientsDir } = allocator;
  const selfSigned = makeCertificate({ name: 'self-signed' });
  const expired = makeCertificate({ name: 'expired', issuer: AUTHORITY, notAfter: new Date(Date.now() - 1_000) });
  await expect.poll(() => tryAll(port)).toEqual(SERVED);
  for (const identity of [null, 'plaintext', selfSigned, expired] as const)
    expect(await tryAll(port, identity)).toEqual(REFUSED);
  expect(await allocator.grpc('Check', {})).toEqual({ status: 1 });

  writeFileSync(join(clientsDir, 'other.pem'), selfSigned.cert);
  await expect.poll(() => tryAll(port, selfSigned)).toEqual(SERVED);
  rmSync(join(clientsDir, 'ca.crt'));
  // This connection was open before.
  await expect.poll(() => allocator.grpc('Allocate', {})).toMatchObject({ code: 14 });
  await expect.poll(() => tryAll(port, selfSigned)).toEqual(SERVED);
  rmSync(join(clientsDir, 'other.pem'));
  await expect.poll(() => tryAll(port, selfSigned)).toEqual(REFUSED);
  expect(await tryAll(port, null)).toEqual(REFUSED);
});

test('an intermediate CA is trusted without its root, and its sibling is not', async () => {
  await using allocator = await start();
  const root = makeCertificate({ name: 'company' });
  const [games, billing] = ['games', 'billing'].map((name) => makeCertificate({ name, issuer: root, isCa: true }));
  const clientOf = (issuer: Authority, ...chain: Authority[]) => {
    const { cert, key } = makeCertificate({ name: 'matchmaker', issuer });
    return { key, cert: cert + chain.map((each) => each.cert).join('') };
  };
  writeFileSync(join(allocator.clientsDir, 'ca.crt'), games!.cert);
  await expect.poll(() => tryAll(allocator.port, clientOf(games!))).toEqual(SERVED);
  await expect.poll(() => tryAll(allocator.port, clientOf(games!, games!, root))).toEqual(SERVED);
  for (const identity of [clientOf(billing!, billing!, root), clientOf(root)])
    expect(await tryAll(allocator.port, identity)).toEqual(REFUSED);
});

test.each([
  [{ 'client-auth': 'false' }, null],
  [{ 'client-auth': 'false', tls: 'false' }, 'plaintext'],
] as const)('with %o, anybody but a hook is served', async (flags, identity) => {
  await using allocator = await start(undefined, flags);
  await expect.poll(() => tryAll(allocator.port, identity)).toEqual(SERVED);
  expect(await allocator.post('/gameserverallocation', {}, { 'holdfast-hook': '1' })).toMatchObject({ status: 403 });
});

test('a request without a valid host, and one with an endless deadline, get answers', async () => {
  await using allocator = await start(undefined, { 'client-auth': 'false', tls: 'false' });
  for (const [header, status] of [
    ['', '405 Method Not Allowed'],
    ['Host: a b\r\n', '400 Bad Request'],
  ]) {
    const socket = connect(allocator.port, '127.0.0.1');
    socket.write(`GET /grpc.health.v1.Health/Check HTTP/1.0\r\n${header}\r\n`);
    expect(await text(socket)).toContain(status);
  }
  await expect
    .poll(() => allocator.grpc('Allocate', {}, 'id', Date.now() + 30 * 86_400_000))
    .toMatchObject({ code: 8 });
});

test('bad requests get their codes, and a namespace that cannot be watched affects no other', async () => {
  const { namespace } = cluster;
  await using allocator = await start(undefined, { namespaces: `${namespace},gone` });
  const large = { namespace, metadata: { annotations: { a: 'x'.repeat(3_000_000) } } };
  expect(await allocator.allocate(large)).toMatchObject({
    status: 400,
    code: 3,
    message: expect.stringContaining('65536'),
  });
  expect(await allocator.grpc('Allocate', { namespace: 'x'.repeat(66_000) })).toMatchObject({
    message: expect.stringContaining('65536'),
  });
  expect(await allocator.allocate({})).toMatchObject({
    status: 400,
    message: expect.stringContaining('namespace: is required'),
  });
  expect(await allocator.allocate({ namespace: 'default' })).toMatchObject({ status: 403, code: 7 });
  expect(await allocator.allocate({ namespace: 'gone' })).toMatchObject({
    status: 503,
    message: expect.stringContaining('forbidden'),
  });
  expect(await allocator.post('/release', { namespace })).toMatchObject({ status: 400, message: 'id: is required' });
  expect(await allocator.post('/other', {})).toMatchObject({ status: 404, code: 5 });
  await expect.poll(() => allocator.allocate({ namespace })).toMatchObject({ status: 429, code: 8 });
  expect(await allocator.metrics(cluster.stack)).toContain('holdfast_allocator_watch_up{namespace="gone"} 0');
});

test('while the API server hangs, a request ends at its deadline, and stays open until its work has ended', async () => {
  const outage = Promise.withResolvers<never>();
  const get = vi.fn(() => outage.promise);
  await using allocator = await start(() => ({ get }));
  // A deadline can pass before its request has arrived.
  do expect(await allocator.grpc('Allocate', {}, 'late', Date.now() + 300)).toMatchObject({ code: 4 });
  while (get.mock.calls.length === 0);
  expect(await allocator.metrics(cluster.stack)).toMatch(/^holdfast_allocator_open_requests [1-9]/m);
  outage.reject(new ApiError('connection reset', { reason: 'network', sent: true }));
  await expect.poll(() => allocator.metrics(cluster.stack)).toContain('holdfast_allocator_open_requests 0\n');
  await expect.poll(() => allocator.allocate()).toMatchObject({ code: 8 });
});
