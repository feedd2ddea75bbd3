/** The matchmaker in examples/arena, with a real allocator, and with a stand-in for the answers that are hard to cause. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { claimDataOf } from '../../../core/claims/claim.ts';
import { readAddress } from '../../../core/pods/host-ports.ts';
import { type Match, Matchmaker } from '../../../examples/arena/matchmaker.ts';
import { releaseOf } from '../../replay/releases.ts';
import { AUTHORITY, MATCHMAKER, type TestAllocator } from '../../support/allocator.ts';
import { makeCertificate } from '../../support/certificates.ts';
import { createClaimant } from '../../support/claimant.ts';
import { eventually } from '../../support/eventually.ts';
import { HANG_LIMIT_MS } from '../../support/hang-limit.ts';
import { listenForTest } from '../../support/loopback-server.ts';
import { useSharedOperator } from '../../support/shared-operator.ts';
import { IS_FULL } from '../../support/tier.ts';
import { useAllocators } from '../allocator/fixture.ts';
import { checkOut } from '../upgrade/release.ts';
import { readExamples } from './read-examples.ts';

const cluster = useSharedOperator('gamedeployments,pods');
const allocators = useAllocators(cluster);
let allocator: TestAllocator;
let certDir: string;
let matchmaker: Matchmaker;

const urlOf = (port: number) => `https://127.0.0.1:${port}`;
const claim = (id: string, match?: Match) => matchmaker.claim(id, HANG_LIMIT_MS, match);
const holdersOf = (id: string) => allocators.holdersOf('arena-match', id);
const findFreePod = () =>
  eventually('a server is free', async () => (await cluster.get('pods', '-l', 'holdfast.dev/state=free')).items[0]);

beforeAll(async () => {
  const { workloads } = readExamples().find(({ folder }) => folder === 'arena')!;
  const example = workloads.find(({ metadata }) => metadata.name === 'arena-match')!;
  // The hook would call the address of a simulated pod.
  const spec = { ...example.spec, fleet: { maxPods: 30 }, preDeleteUpdateStrategy: undefined };
  await cluster.apply({ ...example, spec });
  allocator = await allocators.start();
  certDir = join(cluster.stack.dir, `${cluster.namespace}-client`);
  mkdirSync(certDir);
  const files = { 'tls.crt': MATCHMAKER.cert, 'tls.key': MATCHMAKER.key, 'ca.crt': AUTHORITY.cert };
  for (const [name, content] of Object.entries(files)) writeFileSync(join(certDir, name), content);
  matchmaker = new Matchmaker({ url: urlOf(allocator.port), certDir });
});
afterAll(() => allocator?.[Symbol.asyncDispose]());

test('concurrent claims get different servers, also when they outnumber the buffer', async () => {
  const servers = await Promise.all(['a', 'b', 'c', 'd', 'e', 'f'].map((id) => claim(id)));
  expect(new Set(servers.map(({ pod }) => pod)).size).toBe(6);
});

test('an ID that is no label value gets one server, and releases it', async () => {
  const id = 'profile-duel-time-2027-01-05T19:00:00.00-num-0';
  const server = await claim(id);
  expect(await claim(id)).toEqual(server);
  const claimId = (await cluster.get(`pod/${server.pod}`)).metadata.labels['holdfast.dev/claim'];
  expect(await holdersOf(claimId)).toEqual([server.pod]);
  await matchmaker.release(id, HANG_LIMIT_MS);
  expect(await holdersOf(claimId)).toEqual([]);
});

test('a used ID gets neither a terminating server nor one with other data', async () => {
  const { pod } = await claim('used', { data: 'harbor' });
  await expect(claim('used', { data: 'desert' })).rejects.toMatchObject({ code: 6 });
  const setFinalizers = (finalizers: string[]) =>
    cluster.kubectl('patch', `pod/${pod}`, '--type=merge', '-p', JSON.stringify({ metadata: { finalizers } }));
  await setFinalizers(['example.com/keep']);
  await cluster.kubectl('delete', `pod/${pod}`, '--wait=false');
  expect((await claim('used', { data: 'harbor' })).pod).not.toBe(pod);
  await setFinalizers([]);
});

test('as a program, it takes data and selectors, and prints the address or one line', async () => {
  const env = [`ALLOCATOR_URL=${urlOf(allocator.port)}`, `ALLOCATOR_CERT_DIR=${certDir}`];
  const run = (namespace: string, ...args: string[]) =>
    cluster.exec('env', [
      ...env,
      `FLEET_NAMESPACE=${namespace}`,
      process.execPath,
      'examples/arena/matchmaker.ts',
      ...args,
    ]);
  const { name } = (await findFreePod()).metadata;
  await cluster.kubectl('label', 'pod', name, 'map=harbor');
  const output = await run(cluster.namespace, 'flags', '--data', 'duel', '-l', 'map=desert', '-l', 'map=harbor');
  const pod = await cluster.get(`pod/${name}`);
  const { ports, addresses } = readAddress(pod)!;
  expect(addresses.map(({ address }) => `${address} ${ports.players}\n`)).toContain(output);
  expect(JSON.parse(claimDataOf(pod)!).annotations).toEqual({ data: 'duel' });
  await expect(run('other', 'flags')).rejects.toThrow(/\nmatchmaker: namespace: "other" is not served.*\s*$/);
});

/** Gives these answers in turn, and repeats the last. A number is the code of an error. */
async function startStandIn(answers: (number | 'reset' | 'cut' | 'silence')[], issuer = AUTHORITY) {
  const seen = { ids: [] as unknown[], connections: 0 };
  const server = createServer(makeCertificate({ name: 'allocator', issuer }), (request, response) => {
    const answer = answers[seen.ids.push(request.headers['idempotency-key']) - 1] ?? answers.at(-1);
    if (answer === 'reset') request.socket.destroy();
    if (answer === 'cut') response.write('{', () => request.socket.destroy());
    if (typeof answer === 'number') response.writeHead(400).end(JSON.stringify({ code: answer, message: 'refused' }));
  });
  server.on('connection', () => seen.connections++);
  return { seen, client: new Matchmaker({ url: urlOf(await listenForTest(server)), certDir }) };
}

test('it repeats the ID after each error that can pass, and stops at one that cannot', async () => {
  const { seen, client } = await startStandIn([4, 8, 10, 14, 'reset', 'cut', 'silence', 3]);
  await expect(client.claim('same', HANG_LIMIT_MS)).rejects.toMatchObject({ code: 3, message: 'refused' });
  expect(new Set(seen.ids)).toEqual(new Set(['same']));
  expect(seen.connections).toBeLessThan(seen.ids.length);
});

test('it gives up at its deadline, and at once without an ID or with a server that it does not trust', async () => {
  await expect((await startStandIn([8])).client.claim('late', 0)).rejects.toThrow();
  const { seen, client } = await startStandIn([], makeCertificate({ name: 'stranger' }));
  await expect(client.claim('', HANG_LIMIT_MS)).rejects.toThrow('needs an ID');
  await expect(client.claim('wary', HANG_LIMIT_MS)).rejects.toThrow('certificate');
  expect(seen.ids).toEqual([]);
});

if (IS_FULL)
  test("a copy of 0.6.0's example, which claims by a patch, still works", async () => {
    const { kubeconfig, client } = await createClaimant(cluster.stack, cluster.namespace);
    await client.close();
    const program = join(await checkOut(releaseOf('0.6.0')), 'examples/arena/matchmaker.ts');
    await findFreePod();
    await cluster.exec('env', [`KUBECONFIG=${kubeconfig}`, process.execPath, program, 'copied']);
    expect(await holdersOf('copied')).toEqual([(await claim('copied')).pod]);
  });
