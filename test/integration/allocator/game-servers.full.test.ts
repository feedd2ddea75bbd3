/** GameServers through a real API server, with the controller and two namespaces. The tests depend on their order. */
import { spawn } from 'node:child_process';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { buildDeletionPatch } from '../../../core/admission/requests.ts';
import { GAME_SERVER_API } from '../../../core/installation/allocator.ts';
import { GAME_SERVER_LABEL, INSTANCE_ID_LABEL } from '../../../core/well-known-keys.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { TestAllocator } from '../../support/allocator.ts';
import { eventually } from '../../support/eventually.ts';
import { useOperator } from '../../support/operator.ts';
import { gameDeployment, hookTemplate } from '../game-deployment/manifests.ts';
import { HookTarget } from '../hooks/hook-target.ts';
import { openGameNode } from '../players/fixture.ts';
import { startInformer } from './informer/informer.ts';
import { anAllocation, applyAllocatorObjects, runAllocationApi, untilAvailable } from './kubernetes-api.ts';

const cluster = useOperator(
  { components: ['kube-controller-manager', 'kube-scheduler', 'kwok', 'temporal'], withoutDeploymentController: true },
  'gamedeployments,pods,hookruns',
);
let api: Awaited<ReturnType<typeof runAllocationApi>>;
let allocator: TestAllocator;

const BASE = '/apis/agones.dev/v1';
const NAMESPACES = ['default', 'eu', 'us'];

beforeAll(async () => {
  for (const name of ['eu', 'us']) await cluster.kubectl('create', 'namespace', name);
  await applyAllocatorObjects(cluster, NAMESPACES);
  api = await runAllocationApi(cluster.stack, { namespaces: NAMESPACES.join() });
  allocator = await api.start();
  await untilAvailable(cluster.stack, 'True', GAME_SERVER_API);
  await untilAvailable(cluster.stack);
  for (const role of ['edit', 'view', 'holdfast-claimant'])
    await cluster.kubectl('create', 'rolebinding', role, `--clusterrole=${role}`, `--user=${role}`);
});
afterAll(() => api?.[Symbol.asyncDispose]());

// biome-ignore lint/suspicious/noExplicitAny: a test reads the fields that it expects
const read = async (path: string): Promise<any> => (await cluster.stack.api('GET', BASE + path)).body;
const namesOf = ({ items }: { items: { metadata: { name: string } }[] }) => items.map(({ metadata }) => metadata.name);
const list = async (query: string) => namesOf(await read(`/namespaces/default/gameservers?${query}`));
const watch = async (path: string) =>
  (await cluster.kubectl('get', '--raw', `${BASE}${path}&watch=1&timeoutSeconds=3`))
    .split('\n')
    .flatMap((line) => (line ? [JSON.parse(line)] : []));

/** No controller owns these, so only the test changes them. */
async function addServer(namespace: string, name: string) {
  await expect.poll(() => cluster.kubectl('get', 'serviceaccount/default', '-n', namespace)).toContain('default');
  const pods = `/api/v1/namespaces/${namespace}/pods`;
  await cluster.stack.api('POST', pods, {
    metadata: { name, labels: { 'holdfast.dev/state': 'free', [GAME_SERVER_LABEL]: name, [INSTANCE_ID_LABEL]: name } },
    spec: { containers: [{ name: 'game', image: 'game:1' }] },
  });
  await cluster.kubectl('wait', 'pod', name, '-n', namespace, '--for=condition=Ready');
}
const setMatch = (namespace: string, name: string, match: string) =>
  cluster.stack.api('PATCH', `/api/v1/namespaces/${namespace}/pods/${name}`, {
    metadata: {
      labels: { 'holdfast.dev/state': 'claimed', 'holdfast.dev/claim': name },
      annotations: {
        'holdfast.dev/claimed-at': new Date().toISOString(),
        'holdfast.dev/claim-data': JSON.stringify({ labels: { match } }),
      },
    },
  });

test.each([
  ['one match', {}],
  ['shared', { claimsPerPod: 2 }],
])("a matchmaker deletes the server of its match, which stops after the fleet's hook (%s)", async (title, fleet) => {
  const name = title.replace(' ', '-');
  const target = await HookTarget.open();
  onTestFinished(() => target.close());
  let players = 99;
  target.respond('/', () => ({ value: players }));
  await cluster.apply(hookTemplate(name, target.origin, { interval: '1s', consecutiveSuccessfulLimit: 1 }));
  const preDeleteUpdateStrategy = { hook: { templateName: name } };
  await cluster.apply(gameDeployment(name, { replicas: 1, fleet: { maxPods: 4, ...fleet }, preDeleteUpdateStrategy }));
  const spec = { selectors: [{ matchLabels: { 'agones.dev/fleet': name } }], metadata: { labels: { match: name } } };
  await expect
    .poll(() => cluster.exec('kubectl', ['create', '-f', '-', '-o', 'yaml'], anAllocation(spec)))
    .toContain('state: Allocated');
  const [server = ''] = await list(`labelSelector=match%3D${name}`);
  expect(namesOf(await cluster.get('pods', '-l', `agones.dev/gameserver=${server}`))).toEqual([server]);
  expect(await cluster.kubectl('get', 'gs', server, '--as=view')).toMatch(new RegExp(`${server} +Allocated`));
  const stateOf = async () => (await read(`/namespaces/default/gameservers/${server}`)).status.state;

  for (const user of ['view', 'holdfast-claimant'])
    await expect(cluster.kubectl('delete', 'gs', server, `--as=${user}`)).rejects.toThrow('cannot delete resource');
  const patch = JSON.stringify(buildDeletionPatch(await cluster.get(`pod/${server}`)));
  await expect(cluster.kubectl('patch', 'pod', server, '-p', patch, '--as=holdfast-claimant')).rejects.toThrow(
    'A claimant may only claim and release pods',
  );
  for (const preconditions of [{ uid: 'other' }, { resourceVersion: '1' }])
    expect(
      await cluster.stack.api('DELETE', `${BASE}/namespaces/default/gameservers/${server}`, { preconditions }),
    ).toMatchObject({ status: 409 });
  await cluster.kubectl('delete', 'gs', server, '--dry-run=server');
  expect(await stateOf()).toBe('Allocated');

  const deletion = cluster.kubectl('delete', 'gs', '-l', `match=${name}`, '--as=edit');
  await expect.poll(() => target.requestCount('/')).toBeGreaterThan(2);
  expect(await stateOf()).toBe('Shutdown');
  expect((await cluster.get(`pod/${server}`)).metadata).not.toHaveProperty('deletionTimestamp');
  players = 0;
  expect(await deletion).toContain('deleted');
  await expect(cluster.kubectl('get', 'pod', server)).rejects.toThrow('not found');
  await cluster.kubectl('delete', 'gamedeployment', name);
  await expect.poll(() => list('')).toEqual([]);
});

test('a deleted server waits for its players', async () => {
  const node = await openGameNode(cluster, 'node-1');
  onTestFinished(async () => void (await node.close()));
  const [pod] = (await node.create('GameDeployment', 'duel', { replicas: 1, fleet: { maxPods: 1 } })) as [Pod];
  await expect.poll(() => allocator.allocate({ namespace: 'default' })).toMatchObject({ status: 200 });
  await node.join(pod);
  await cluster.kubectl('delete', 'gs', pod.metadata.name, '--wait=false');
  await node.untilRun(pod, 'Running');
  expect((await node.read(pod)).metadata).not.toHaveProperty('deletionTimestamp');
  node.serverOf(pod).players = 0;
  await expect.poll(() => list('')).not.toContain(pod.metadata.name);
  await cluster.kubectl('delete', 'gamedeployment', 'duel');
  await expect.poll(() => list('')).toEqual([]);
});

test('a running pod gets the label, and a workload that is no fleet has no GameServers', async () => {
  await cluster.apply(gameDeployment('lobby', { replicas: 1 }));
  await cluster.apply(gameDeployment('arena', { replicas: 1, fleet: { maxPods: 1 } }));
  await cluster.waitFor('gamedeployment/lobby', 'Ready');
  await expect.poll(() => list('fieldSelector=status.state%3DReady')).toHaveLength(1);
  const [server] = (await read('/gameservers')).items;
  const { name, uid } = server.metadata;
  expect(await cluster.kubectl('label', 'pod', name, 'agones.dev/gameserver-')).toContain('unlabeled');
  await expect.poll(async () => (await read('/gameservers')).items).toMatchObject([{ metadata: { name, uid } }]);

  const [lobby] = namesOf(await cluster.get('pods', '-l', 'app=lobby'));
  await expect(cluster.kubectl('delete', 'gs', lobby!)).rejects.toThrow('not found');
  await expect(cluster.kubectl('label', 'gs', name, 'a=b')).rejects.toThrow('not created or edited');
  await expect(cluster.apply({ ...server, metadata: { name: 'new' } })).rejects.toThrow('not created or edited');
  await cluster.kubectl('delete', 'gamedeployment', 'lobby', 'arena', '--cascade=foreground');
});

test('the pages of a list are one snapshot, and each is full', async () => {
  for (const name of ['a', 'b', 'c']) await addServer('eu', `eu-${name}`);
  for (const name of ['a', 'b']) await addServer('us', `us-${name}`);
  const path = '/gameservers?limit=2&fieldSelector=metadata.name!%3Deu-a';
  const first = await read(path);
  await addServer('us', 'us-c');
  const second = await read(`${path}&continue=${first.metadata.continue}`);
  expect([namesOf(first), namesOf(second)]).toEqual([
    ['eu-b', 'eu-c'],
    ['us-a', 'us-b'],
  ]);
  expect(second.metadata).toEqual({ resourceVersion: first.metadata.resourceVersion });
  expect(await read('/gameservers?continue=x')).toMatchObject({
    code: 400,
    message: expect.stringMatching(/^continue/),
  });
});

test.each(['', '/namespaces/eu'])('a resumed watch of "%s" knows which servers had matched', async (scope) => {
  const match = `resumed${scope.length}`;
  const path = `${scope}/gameservers?labelSelector=match%3D${match}`;
  for (const name of ['eu-a', 'eu-b']) await setMatch('eu', name, match);
  const { resourceVersion } = (await read(path)).metadata;
  await setMatch('eu', 'eu-c', 'other');
  await setMatch('eu', 'eu-a', 'other');
  await setMatch('eu', 'eu-b', match);
  await setMatch('eu', 'eu-c', match);
  const events = await watch(`${path}&resourceVersion=${resourceVersion}`);
  expect(events.map(({ type, object: { metadata } }) => [type, metadata.name, metadata.labels.match])).toEqual([
    ['DELETED', 'eu-a', match],
    ['MODIFIED', 'eu-b', match],
    ['ADDED', 'eu-c', match],
  ]);
  const from = events[0].object.metadata.resourceVersion;
  expect(await watch(`${path}&resourceVersion=${from}`)).toEqual(events.slice(1));

  await setMatch('eu', 'eu-a', 'unseen');
  const readLast = async () => (await watch(`${path}&resourceVersion=${from}&allowWatchBookmarks=true`)).at(-1);
  const { object } = await eventually('a bookmark comes', readLast, { until: ({ type }) => type === 'BOOKMARK' });
  expect(await watch(`${path}&resourceVersion=${object.metadata.resourceVersion}`)).toEqual([]);
});

test('the watches on the API server do not grow with the watchers', async () => {
  const countWatches = async (): Promise<number> => {
    const metrics = await cluster.kubectl('get', '--raw', '/metrics');
    return Number(
      /^apiserver_longrunning_requests\{.*resource="pods",scope="namespace".*verb="WATCH".* (\d+)$/m.exec(metrics)?.[1],
    );
  };
  // The allocator also watches each namespace for its claims.
  await expect.poll(countWatches).toBe(NAMESPACES.length);
  const closed = new AbortController();
  onTestFinished(() => closed.abort());
  const type = { ...GAME_SERVER_API, namespaced: true };
  const { resourceVersion } = (await read('/gameservers')).metadata;
  const watchers = Array.from({ length: 20 }, () =>
    cluster.cluster.watch(type, { resourceVersion, timeoutSeconds: 1_800, signal: closed.signal }),
  );
  await setMatch('us', 'us-c', 'counted');
  for (const watcher of watchers)
    await expect
      .poll(async () => (await watcher.next()).value)
      .toMatchObject({ object: { metadata: { name: 'us-c' } } });
  await expect.poll(countWatches).toBe(2 * NAMESPACES.length);
  closed.abort();
  await expect.poll(countWatches).toBe(NAMESPACES.length);
});

test('kubectl prints a row for each change', async () => {
  const kubectl = spawn(cluster.stack.binaries.kubectl, ['get', 'gs', '-A', '--watch', '-L', 'match'], {
    env: { KUBECONFIG: cluster.stack.kubeconfig, KUBECACHEDIR: `${cluster.stack.dir}/kubectl-cache` },
  });
  onTestFinished(() => void kubectl.kill());
  let text = '';
  kubectl.stdout.on('data', (chunk) => (text += chunk));
  await expect.poll(() => text).toMatch(/^us +us-b +Ready/m);
  await setMatch('us', 'us-b', 'printed');
  await expect.poll(() => text).toMatch(/^us +us-b +Allocated .* printed$/m);
});

test.each([
  ['a watch-list of all namespaces', '127.0.0.2', false, ''],
  ['a list of all namespaces', '127.0.0.3', true, ''],
  ['a watch-list of one namespace', '127.0.0.1', false, 'eu'],
])('an informer with %s moves to another replica without a new list', async (title, host, lists, namespace) => {
  const match = title.replaceAll(' ', '-');
  for (const name of ['eu-a', 'eu-b']) await setMatch('eu', name, match);
  const flags = [`-list=${lists}`, `-namespace=${namespace}`, `-selector=match=${match}`];
  using informer = await startInformer(cluster.stack.kubeconfig, ...flags);
  const listChanges = () => informer.listCalls('add', 'delete');
  await expect.poll(() => listChanges().sort()).toEqual(['add eu-a', 'add eu-b']);
  await setMatch('eu', 'eu-b', match);
  await expect.poll(() => informer.listCalls('update')).toContain('update eu-b');

  const previous = allocator;
  allocator = await api.start(host);
  await previous[Symbol.asyncDispose]();
  await expect.poll(() => informer.listCalls('watch').length).toBeGreaterThan(1);
  await setMatch('eu', 'eu-a', 'other');
  await setMatch('eu', 'eu-c', match);
  await setMatch('us', 'us-a', match);
  const changes = [...(namespace ? [] : ['add us-a']), 'add eu-c', 'delete eu-a'].sort();
  await expect.poll(() => listChanges().slice(2).sort()).toEqual(changes);
  const fresh = informer.calls.filter(({ call, object }) => call === 'list' || object.sendInitialEvents);
  expect(fresh.map(({ call }) => call)).toEqual([lists ? 'list' : 'watch']);
});

test("a list goes on beyond the API server's own page", async () => {
  const names = Array.from({ length: 520 }, (_, index) => `many-${1000 + index}`);
  const path = '/api/v1/namespaces/default/pods';
  const spec = { schedulingGates: [{ name: 'test' }], containers: [{ name: 'game', image: 'game:1' }] };
  for (const name of names)
    await cluster.stack.api('POST', path, {
      metadata: { name, labels: { [GAME_SERVER_LABEL]: name, [INSTANCE_ID_LABEL]: name } },
      spec,
    });
  for (const size of [0, 255]) expect(namesOf(await cluster.get('gameservers', `--chunk-size=${size}`))).toEqual(names);
  await cluster.stack.api('DELETE', path);
});

test('a namespace that is not served is empty, and kubectl says why', async () => {
  const command = cluster.kubectl('get', 'gs', '-n', 'kube-public', '--warnings-as-errors');
  await expect(command).rejects.toThrow('only the namespaces in allocator.namespaces');
  const path = '/namespaces/kube-public/gameservers?sendInitialEvents=true&allowWatchBookmarks=true';
  expect(await watch(path)).toMatchObject([{ type: 'BOOKMARK' }, { type: 'BOOKMARK' }]);
});

test('a namespace can be deleted without the controller, and the others are still listed', async () => {
  await cluster.kubectl('delete', 'rolebinding', 'holdfast-allocator', '-n', 'us');
  await expect
    .poll(() => read('/gameservers'))
    .toMatchObject({ code: 500, message: expect.stringContaining('doctor') });
  await cluster.controller.stop();
  await api.stopController();
  await cluster.kubectl('delete', 'namespace', 'us');
  expect(namesOf(await read('/gameservers'))).toEqual(['eu-a', 'eu-b', 'eu-c']);
});

test('a watch expires if its version is too old, or for other namespaces', async () => {
  const path = `/gameservers?resourceVersion=${(await read('/namespaces/eu/gameservers')).metadata.resourceVersion}`;
  const expired = [{ type: 'ERROR', object: { code: 410, reason: 'Expired' } }];
  expect(await watch(path)).toMatchObject(expired);
  await setMatch('eu', 'eu-a', 'later');
  // A new API server has no history of changes.
  await cluster.stack.process('kube-apiserver').restart('SIGKILL');
  await expect.poll(() => watch(`/namespaces/eu${path}`)).toMatchObject(expired);
});
