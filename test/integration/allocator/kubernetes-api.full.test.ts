/** The life of the APIService, and who may call its port. The tests depend on their order. */
import { readFileSync } from 'node:fs';
import { Agent, fetch } from 'undici';
import { afterAll, beforeAll, expect, test } from 'vitest';
import {
  AGGREGATED_APIS,
  ALLOCATION_API,
  ALLOCATION_API_SECRETS,
  apiServiceNameOf,
  GAME_SERVER_API,
} from '../../../core/installation/allocator.ts';
import { frontProxyFiles } from '../../../tools/devstack/front-proxy.ts';
import { type Devstack, startDevstack } from '../../../tools/devstack/stack.ts';
import { RETRY_MS, UNAVAILABLE_MS } from '../../../workers/allocation-api.ts';
import { connectTo, MATCHMAKER, type TestAllocator } from '../../support/allocator.ts';
import { type Certificate, makeCertificate } from '../../support/certificates.ts';
import { type Commands, commandsFor } from '../../support/commands.ts';
import { IMAGE } from '../install/render-chart.ts';
import { anAllocation, readApiService, runAllocationApi, SYSTEM, untilAvailable, VALUES } from './kubernetes-api.ts';

let stack: Devstack;
let cluster: Commands;
let api: Awaited<ReturnType<typeof runAllocationApi>>;
let allocator: TestAllocator;

const RELEASE = ['holdfast', 'deploy/chart', `--namespace=${SYSTEM}`, '--create-namespace'];
const upgrade = (kubernetesApi = true) =>
  cluster.helm(['upgrade', '--install', '--force-conflicts', ...RELEASE], {
    ...{ ...VALUES, image: IMAGE, namespaces: ['default'], temporal: { address: 'temporal.example.com:7233' } },
    allocator: { ...VALUES.allocator, kubernetesApi },
  });

async function turnOn() {
  await api?.[Symbol.asyncDispose]();
  await upgrade();
  api = await runAllocationApi(stack);
  allocator = await api.start();
  for (const served of AGGREGATED_APIS) await untilAvailable(stack, 'True', served);
}

beforeAll(async () => {
  // The tests write the status of the allocator's Deployment.
  stack = await startDevstack({ components: ['kube-controller-manager'], withoutDeploymentController: true });
  cluster = commandsFor(stack.env);
  await turnOn();
});
afterAll(async () => {
  await api?.[Symbol.asyncDispose]();
  await stack?.stop();
});

const create = (...flags: string[]) =>
  cluster.exec('kubectl', ['create', '-f', '-', '-o', 'yaml', ...flags], anAllocation());
const untilServed = (...flags: string[]) => expect.poll(() => create(...flags)).toContain('state: UnAllocated');
const untilWithdrawn = () =>
  expect
    .poll(() => Promise.all(AGGREGATED_APIS.map((each) => readApiService(stack, each))))
    .toEqual([undefined, undefined]);
const readNamespace = (name: string) => stack.api('GET', `/api/v1/namespaces/${name}`);
const untilGone = (name: string) => expect.poll(() => readNamespace(name)).toMatchObject({ status: 404 });

async function createAndDelete(name: string) {
  await cluster.kubectl('create', 'namespace', name);
  await cluster.kubectl('delete', 'namespace', name, '--wait=false');
}

test('an editor may allocate, a viewer may not, and a namespace must be served', async () => {
  for (const role of ['edit', 'view'])
    await cluster.kubectl('create', 'rolebinding', role, `--clusterrole=${role}`, `--user=${role}`);
  await untilServed('--as=edit');
  await expect(create('--as=view')).rejects.toThrow('cannot create resource');
  await expect(create('--as=edit', '--namespace=kube-public')).rejects.toThrow('cannot create resource');
  await expect(create('--namespace=kube-public')).rejects.toThrow('add it to allocator.namespaces');
  await expect(cluster.kubectl('get', 'gsa')).rejects.toThrow('use kubectl create');
  await expect.poll(() => cluster.kubectl('get', 'gs', '--as=view', '-o', 'name')).toBe('');
  await upgrade();
  await createAndDelete('served');
  await untilGone('served');
});

test("only the front proxy's certificate is admitted, and only on its own port", async () => {
  const call = async (identity?: Certificate) => {
    const dispatcher = new Agent({ connect: { ...identity, rejectUnauthorized: false } });
    const url = `https://127.0.0.1:${api.port}/apis/allocation.agones.dev/v1`;
    const response = await fetch(url, { dispatcher }).catch(() => undefined);
    await dispatcher.destroy();
    return response?.status;
  };
  const files = frontProxyFiles(stack.dir);
  const proxy = { cert: readFileSync(files.cert, 'utf8'), key: readFileSync(files.key, 'utf8') };
  expect([await call(proxy), await call(MATCHMAKER), await call()]).toEqual([200, undefined, undefined]);
  await using asProxy = connectTo(allocator.port, proxy);
  await expect(asProxy.post('/gameserverallocation', {})).rejects.toThrow('fetch failed');

  // The API server keeps what it finds in this ConfigMap, and adds its own CA and name.
  const next = makeCertificate({ name: 'next-ca' });
  const users = makeCertificate({ name: 'users-ca' });
  const data = {
    'requestheader-client-ca-file': readFileSync(files.ca, 'utf8') + next.cert,
    'requestheader-allowed-names': '["front-proxy-client","next"]',
    'client-ca-file': users.cert,
  };
  await stack.api('PATCH', '/api/v1/namespaces/kube-system/configmaps/extension-apiserver-authentication', { data });
  await expect.poll(() => call(makeCertificate({ name: 'next', issuer: next }))).toBe(200);
  expect(await call(makeCertificate({ name: 'other', issuer: next }))).toBe(401);
  expect(await call(makeCertificate({ name: 'next', issuer: users }))).toBeUndefined();
});

test('a new CA reaches the APIService', async () => {
  const before = (await readApiService(stack))?.spec?.caBundle;
  await cluster.kubectl('delete', 'secret', ALLOCATION_API_SECRETS.authority, `--namespace=${SYSTEM}`);
  await expect.poll(async () => (await readApiService(stack))?.spec?.caBundle).not.toBe(before);
  await api.mountSecret();
  await untilServed();
});

test('an allocator that is down blocks the deletion of a namespace, until the controller withdraws the API', async () => {
  api.clock.aheadMs = -3_600_000;
  await allocator[Symbol.asyncDispose]();
  await api.report(0);
  await untilAvailable(stack, 'False');
  await createAndDelete('blocked');
  await expect
    .poll(async () => JSON.stringify((await readNamespace('blocked')).body))
    .toMatch(/DiscoveryFailed.*allocation.agones.dev/);

  api.clock.aheadMs = UNAVAILABLE_MS;
  await untilWithdrawn();
  await untilGone('blocked');
  api.clock.aheadMs = 0;
  allocator = await api.start();
  await untilServed();
});

test('a ready allocator that the API server cannot reach is withdrawn too, and tried again later', async () => {
  await allocator[Symbol.asyncDispose]();
  await api.report(1);
  api.clock.aheadMs = UNAVAILABLE_MS;
  await untilWithdrawn();
  allocator = await api.start();
  await createAndDelete('unreachable');
  await untilGone('unreachable');
  expect(await readApiService(stack)).toBeUndefined();
  api.clock.aheadMs += RETRY_MS;
  await untilServed();
});

test('after an upgrade whose old replicas lack the port, the first new replica is registered at once', async () => {
  await allocator[Symbol.asyncDispose]();
  await api.report(1, 1);
  await untilWithdrawn();
  api.clock.aheadMs -= 3_600_000;
  allocator = await api.start();
  await untilServed();
});

test('turning the value off, and uninstalling, delete the APIService without a controller', async () => {
  for (const end of [
    () => upgrade(false),
    () => cluster.helm(['uninstall', '--no-hooks', 'holdfast', `--namespace=${SYSTEM}`]),
  ]) {
    await api[Symbol.asyncDispose]();
    await api.report(0);
    await untilAvailable(stack, 'False');
    await end();
    await untilWithdrawn();
    await turnOn();
  }
});

test("Agones' APIService is neither taken over nor deleted, even if it was applied over Holdfast's", async () => {
  const service = { namespace: 'agones-system', name: 'agones-controller-service' };
  const path = `/apis/apiregistration.k8s.io/v1/apiservices/${apiServiceNameOf(ALLOCATION_API)}`;
  await stack.api('PATCH', path, { spec: { service } });
  api.clock.aheadMs = UNAVAILABLE_MS;
  await expect.poll(async () => (await readApiService(stack))?.metadata.ownerReferences).toBeUndefined();
  await expect(upgrade()).rejects.toThrow('belongs to Agones');
  await upgrade(false);
  expect(await readApiService(stack)).toMatchObject({ spec: { service } });
  await stack.api('DELETE', path);
  await turnOn();
});

test("Agones' CRD gets its group, even if it was installed later", async () => {
  const version = { name: 'v1', served: true, storage: true, schema: { openAPIV3Schema: { type: 'object' } } };
  const names = { kind: 'GameServer', plural: 'gameservers' };
  await cluster.apply({
    ...{
      apiVersion: 'apiextensions.k8s.io/v1',
      kind: 'CustomResourceDefinition',
      metadata: { name: 'gameservers.agones.dev' },
    },
    spec: { group: 'agones.dev', scope: 'Namespaced', names, versions: [version] },
  });
  const server = { apiVersion: 'agones.dev/v1', kind: 'GameServer', metadata: { name: 'theirs' } };
  await expect
    .poll(() => stack.api('POST', '/apis/agones.dev/v1/namespaces/default/gameservers', server))
    .toMatchObject({ status: 201 });
  await expect(upgrade()).rejects.toThrow('v1.agones.dev belongs to Agones');
  await cluster.kubectl('delete', 'crd', 'gameservers.agones.dev');
  await expect.poll(() => readApiService(stack, GAME_SERVER_API)).toHaveProperty('spec.service.namespace', SYSTEM);
});

test("Holdfast's own namespace can be deleted", async () => {
  api.clock.aheadMs = -3_600_000;
  await cluster.kubectl('delete', 'namespace', SYSTEM, '--wait=false');
  await untilWithdrawn();
  await untilGone(SYSTEM);
});
