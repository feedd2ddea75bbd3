/** The Secrets of the chart's Temporal and of the allocator, over the years. */
import { once } from 'node:events';
import { type AddressInfo, isIP } from 'node:net';
import { connect, createServer } from 'node:tls';
import { beforeEach, expect, test } from 'vitest';
import { keepAllocatorCertificates } from '../../../workers/allocator-certificates.ts';
import { keepCertificates } from '../../../workers/temporal/built-in/certificates.ts';
import { useSharedOperator } from '../../support/shared-operator.ts';

const DAY_MS = 86_400_000;
const NAMES = ['ca', 'server', 'client'].map((name) => `holdfast-temporal-${name}`);

const fixture = useSharedOperator('secrets');
const keep = (daysAgo = 0) => keepCertificates(fixture.cluster, fixture.namespace, Date.now() - daysAgo * DAY_MS);

type Files = Record<string, string>;

async function read(names = NAMES) {
  const { items } = await fixture.get('secrets', ...names);
  const [ca, server, client] = items.map(({ data }: { data: Files }) =>
    Object.fromEntries(Object.entries(data).map(([key, value]) => [key, atob(value)])),
  );
  return { ca, server, client } as Record<'ca' | 'server' | 'client', Files>;
}

/** Rejects unless each side accepts the other. */
async function shakeHands(serverFiles: Files, clientFiles: Files, host = `holdfast-temporal.${fixture.namespace}.svc`) {
  const toOptions = (files: Files) => ({ ca: files['ca.crt'], cert: files['tls.crt'], key: files['tls.key'] });
  const server = createServer({ ...toOptions(serverFiles), requestCert: true }, (socket) => socket.end('admitted'));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const servername = isIP(host) ? undefined : host;
  const { port } = server.address() as AddressInfo;
  try {
    expect(String(await connect({ ...toOptions(clientFiles), host: '127.0.0.1', port, servername }).toArray())).toBe(
      'admitted',
    );
  } finally {
    server.close();
  }
}

beforeEach(async () => {
  await fixture.kubectl('delete', 'secrets', ...NAMES, '--ignore-not-found');
});

test('replicas that start together agree on one authority', async () => {
  const authorities = await Promise.all([keep(), keep(), keep()]);
  const { ca, server, client } = await read();
  expect(authorities).toEqual(Array(3).fill({ certificate: ca['tls.crt'], key: ca['tls.key'] }));
  await shakeHands(server, client);
});

test('certificates are renewed after 45 of their 90 days, and a client with the earlier one is still admitted', async () => {
  await keep(46);
  const before = await read();
  await keep(2);
  expect(await read()).toEqual(before);
  await keep();
  const after = await read();
  expect(after.ca).toEqual(before.ca);
  for (const name of ['server', 'client'] as const) expect(after[name]['tls.crt']).not.toBe(before[name]['tls.crt']);
  await shakeHands(after.server, before.client);
});

test('the authority is extended after five years, and a server that has loaded the earlier one admits new clients', async () => {
  await keep(1_826);
  await keep(30);
  const before = await read();
  await keep();
  const after = await read();
  expect(after.ca['tls.crt']).not.toBe(before.ca['tls.crt']);
  expect(after.client['ca.crt']).toBe(after.ca['tls.crt']);
  await shakeHands(before.server, after.client);
  await shakeHands(after.server, before.client);
});

test('expired certificates are replaced', async () => {
  await keep(4_000);
  await keep();
  const { server, client } = await read();
  await shakeHands(server, client);
});

test('a deleted authority is replaced, which locks out the earlier clients', async () => {
  await keep();
  const before = await read();
  await fixture.kubectl('delete', 'secret', NAMES[0]!);
  await keep();
  const { server, client } = await read();
  await shakeHands(server, client);
  await expect(shakeHands(server, { ...before.client, 'ca.crt': client['ca.crt']! })).rejects.toThrow();
});

test('a damaged certificate is replaced, but a damaged authority is only reported', async () => {
  await keep();
  const damage = (name: string) =>
    fixture.kubectl('patch', 'secret', name, '--patch={"stringData":{"tls.key":"none"}}');
  await damage(NAMES[1]!);
  await keep();
  const { server, client } = await read();
  await shakeHands(server, client);
  await damage(NAMES[0]!);
  await expect(keep()).rejects.toThrow('secret/holdfast-temporal-ca has no self-signed tls.crt');
});

test('a new host of the allocator changes only the certificate of the server, and a client of years ago is admitted', async () => {
  const keepFor = async (daysAgo: number, ...hosts: string[]) => {
    await keepAllocatorCertificates(fixture.cluster, fixture.namespace, hosts, Date.now() - daysAgo * DAY_MS);
    return read(NAMES.map((name) => name.replace('temporal', 'allocator')));
  };
  const first = await keepFor(2_000, 'localhost');
  const hosts = ['localhost', '127.0.0.1', '2001:db8::1', 'match.example.com'];
  const extended = await keepFor(1_999, ...hosts);
  expect(extended).toEqual({ ...first, server: expect.not.objectContaining(first.server) });
  expect(await keepFor(1_998, ...hosts)).toEqual(extended);
  // As after a rollback.
  expect(await keepFor(1_997, 'localhost')).toEqual(extended);

  const renewed = await keepFor(0, ...hosts);
  expect(renewed.client['tls.crt']).not.toBe(first.client['tls.crt']);
  for (const { server } of [extended, renewed])
    for (const host of ['127.0.0.1', 'match.example.com']) await shakeHands(server, first.client, host);
});
