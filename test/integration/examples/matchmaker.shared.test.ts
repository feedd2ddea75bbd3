/** The matchmaker in examples/arena, as its ServiceAccount, behind a proxy that loses and delays its requests. */
import { KubeConfig } from '@kubernetes/client-node';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { buildClaimPatch } from '../../../core/claims/claim.ts';
import { readAddress } from '../../../core/pods/host-ports.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { Matchmaker } from '../../../examples/arena/matchmaker.ts';
import { eventually } from '../../support/eventually.ts';
import { type FaultProxy, startFaultProxy } from '../../support/faults/proxy.ts';
import { readUpstreamTarget } from '../../support/faults/upstream.ts';
import { HANG_LIMIT_MS } from '../../support/hang-limit.ts';
import { useSharedOperator } from '../../support/shared-operator.ts';
import { IS_FULL } from '../../support/tier.ts';
import { readExamples } from './read-examples.ts';

const cluster = useSharedOperator('gamedeployments,pods');
let proxy: FaultProxy;
let matchmaker: Matchmaker;

const claim = (id: string) => matchmaker.claim(id, HANG_LIMIT_MS);
const podsOf = async (id: string): Promise<Pod[]> =>
  (await cluster.get('pods', `--selector=holdfast.dev/claim=${id}`)).items;

beforeAll(async () => {
  const { workloads } = readExamples().find(({ folder }) => folder === 'arena')!;
  const example = workloads.find(({ metadata }) => metadata.name === 'arena-match')!;
  // The hook would call the address of a simulated pod.
  const spec = { ...example.spec, fleet: { maxPods: 30 }, preDeleteUpdateStrategy: undefined };
  await cluster.apply({ ...example, spec });
  await cluster.kubectl('apply', '-f', 'examples/arena/matchmaker.yaml');
  const token = (await cluster.kubectl('create', 'token', 'matchmaker')).trim();
  proxy = await startFaultProxy({ target: { ...readUpstreamTarget(cluster.stack.kubeconfig), token } });
  const config = new KubeConfig();
  config.loadFromFile(proxy.kubeconfigPath);
  matchmaker = new Matchmaker(config, cluster.namespace, 'app=arena-match');
  await matchmaker.start();
});
beforeEach(() => proxy.reset());
afterAll(async () => {
  await matchmaker?.stop();
  await proxy?.close();
});

test('concurrent claims get different servers, also when they outnumber the buffer', async () => {
  const servers = await Promise.all(['a', 'b', 'c', 'd', 'e', 'f'].map(claim));
  expect(new Set(servers.map(({ pod }) => pod)).size).toBe(6);
  const [pod] = await podsOf('a');
  const { ports, addresses } = readAddress(pod!)!;
  expect(servers[0]).toMatchObject({ pod: pod!.metadata.name, port: ports.players });
  expect(addresses).toContainEqual({ type: 'InternalIP', address: servers[0]!.host });
});

test('after a lost response, and in a later call, it finds its own claim', async () => {
  proxy.dropResponse(1);
  const server = await claim('lost');
  expect(await claim('lost')).toEqual(server);
  expect(proxy.writes.filter(({ commit }) => commit)).toMatchObject([{ name: server.pod, outcome: 'dropped' }]);
});

test('it takes another server if a rival is first', async () => {
  const held = proxy.holdWrite((write) => write.resource === 'pods');
  const claiming = claim('second');
  const { name } = await eventually('the patch is sent', () => held.write);
  const pod = await cluster.get(`pod/${name}`);
  await cluster.kubectl(
    'patch',
    `pod/${name}`,
    '--type=merge',
    '-p',
    JSON.stringify(buildClaimPatch(pod, 'first', Date.now())),
  );
  held.release();
  expect((await claiming).pod).not.toBe(name);
  expect(await podsOf('first')).toMatchObject([{ metadata: { name } }]);
});

test('it watches again after a broken connection', async () => {
  proxy.stopWatch('pods', 'cut');
  await expect.poll(() => proxy.countWatches('pods')).toBe(0);
  proxy.resumeWatch('pods');
  // The watch must deliver at least one of these, because the buffer has four.
  const servers = await Promise.all(['g', 'h', 'i', 'j', 'k'].map(claim));
  expect(new Set(servers.map(({ pod }) => pod)).size).toBe(5);
});

test('it gives up if no server is free', async () => {
  await cluster.kubectl('scale', 'gd/arena-match', '--replicas=0');
  await expect.poll(() => cluster.kubectl('get', 'pods', '--selector=holdfast.dev/state=free', '-oname')).toBe('');
  await expect.poll(() => matchmaker.claim('late', 0).catch(String)).toBe('Error: no server is free');
});

// The program tries for ten seconds.
if (IS_FULL)
  test('as a program, it then prints one line', async () => {
    const output = await cluster.exec(process.execPath, ['examples/arena/matchmaker.ts', 'late']).catch(String);
    expect(output).toMatch(/\nmatchmaker: no server is free\s*$/);
  });
