/** Tests the contents and freshness of a reflector's store against a real API server, with and without faults. */

import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { Devstack } from '../../../devstack/stack.ts';
import { createKubernetesClient, type KubernetesClient } from '../../../kubernetes/client.ts';
import type { ApiError } from '../../../kubernetes/errors.ts';
import { mergePatch } from '../../../kubernetes/patches.ts';
import { type Reflector, startReflector } from '../../../kubernetes/reflector.ts';
import { pods, secrets } from '../../../kubernetes/resource-types.ts';
import { ApiServerProber } from '../../../kubernetes/server-health.ts';
import { ObjectStore } from '../../../kubernetes/store.ts';
import type { StoreChange } from '../../../kubernetes/store-reader.ts';
import { eventually } from '../../support/eventually.ts';
import { startFaultProxy } from '../../support/faults/proxy.ts';
import { IS_FULL } from '../../support/tier.ts';
import { type ApiServer, copyKubeconfig, startApiServer } from './api-server.ts';
import { createNamespace, failureOf, makePod } from './objects.ts';
import { startTcpRelay, type TcpRelay } from './tcp-relay.ts';

let server: ApiServer;
let stack: Devstack;
let relay: TcpRelay;
let relayKubeconfig: string;
/** Bypasses the relay, so it works during network faults. */
let directClient: KubernetesClient;
let client: KubernetesClient;
let store: ObjectStore<Pod>;
let changes: StoreChange<Pod>[];
let errors: ApiError[];
let reflector: Reflector;
let namespace: string;
let count = 0;

beforeAll(async () => {
  server = await startApiServer(['kube-apiserver']);
  ({ stack, client: directClient } = server);
  relay = await startTcpRelay(stack.ports.apiserver);
  relayKubeconfig = copyKubeconfig(stack, 'relay', ({ cluster }) => ({
    cluster: { ...cluster, server: `https://127.0.0.1:${relay.port}` },
  }));
});

afterAll(async () => {
  await relay?.close();
  await server?.stop();
});

beforeEach(async () => {
  count += 1;
  namespace = await createNamespace(directClient, `reflected-${count}`);
  client = createKubernetesClient({ kubeconfigPath: relayKubeconfig });
});

afterEach(async () => {
  await reflector?.stop();
  await client.close();
});

function start(options: { start?: 'watch-list' | 'list'; streamSeconds?: number } = {}): void {
  store = new ObjectStore<Pod>({ indexes: { app: (pod) => [pod.metadata.labels?.app ?? ''] } });
  changes = [];
  errors = [];
  store.onChange((change) => changes.push(change));
  const prober = new ApiServerProber(client);
  const onWatchError = (error: ApiError) => errors.push(error);
  reflector = startReflector({
    client,
    type: pods,
    namespace,
    store,
    prober,
    onWatchError,
    ...options,
  });
}

const createPod = (name: string) => directClient.create(pods, makePod(name, namespace));
const waitUntilSynced = () => eventually('the store is synced', () => store.isSynced);
const waitUntilFresh = () => eventually('the store is fresh', () => store.isFresh());
const describeChanges = () => changes.map((change) => `${change.kind} ${change.object.metadata.name}`);
const caughtUp = (pod: Pod | undefined, timeoutMs = 10_000) =>
  store.whenReached(pod!.metadata.resourceVersion!, { timeoutMs });

describe.each([{ start: 'watch-list' }, { start: 'list' }] as const)('filled by a $start', (options) => {
  test('the store loads existing objects and applies later changes', async () => {
    const first = await createPod('first');
    start(options);
    await waitUntilSynced();
    expect(store.getByUid(first.metadata.uid!)?.metadata.name).toBe('first');
    expect(store.highestResourceVersion).toBe(BigInt(first.metadata.resourceVersion!));
    await waitUntilFresh();

    const second = await createPod('second');
    const patch = mergePatch(second.metadata, { metadata: { labels: { app: 'other' } } });
    await directClient.patch(pods, second.metadata, patch);
    const deleted = await directClient.delete(pods, first.metadata, { gracePeriodSeconds: 0 });
    expect(await caughtUp(deleted)).toBe(true);
    // A deletion without a grace period produces two events: deletionTimestamp is set, then the object is removed.
    const expected = ['added first', 'added second', 'modified second', 'modified first', 'deleted first'];
    expect(describeChanges()).toEqual(expected);
    expect(store.byIndex('app', 'other').map((pod) => pod.metadata.name)).toEqual(['second']);
    expect(store.byIndex('app', 'second')).toEqual([]);
    expect(store.isGone(first.metadata.uid!)).toBe(true);
    expect(store.isGone(second.metadata.uid!)).toBe(false);
    expect(errors).toEqual([]);
  });
});

test('managed fields and the last-applied annotation are not kept', async () => {
  const pod = makePod('applied', namespace);
  pod.metadata.annotations = { 'kubectl.kubernetes.io/last-applied-configuration': '{}', kept: 'yes' };
  await directClient.create(pods, pod);
  start();
  await waitUntilSynced();
  const kept = store.get({ namespace, name: 'applied' });
  expect(kept?.metadata.annotations).toEqual({ kept: 'yes' });
  expect(kept?.metadata).not.toHaveProperty('managedFields');
});

test('an idle watch stays fresh across stream timeouts, and bookmarks do not raise highestResourceVersion', async () => {
  const pod = await createPod('quiet');
  // The server sends a bookmark each minute, and one shortly before it ends a stream.
  start({ streamSeconds: 8 });
  await waitUntilFresh();
  const secret = { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'noise', namespace } };
  const noise = await directClient.create(secrets, secret);
  // A consistent read advances the server's pod watch cache to the current resourceVersion.
  await directClient.list(pods, { namespace });
  const isCovered = () => store.hasReached(noise.metadata.resourceVersion!);
  await eventually('a bookmark arrives', isCovered);
  expect(store.highestResourceVersion).toBe(BigInt(pod.metadata.resourceVersion!));
  let wasEnded = false;
  const isResumed = () => {
    wasEnded ||= !store.health.isConnected;
    return wasEnded && store.isFresh();
  };
  await eventually('the stream was ended and resumed', isResumed, { intervalMs: 1 });
  expect(await caughtUp(await createPod('next'))).toBe(true);
  expect(describeChanges()).toEqual(['added quiet', 'added next']);
  expect(errors).toEqual([]);
});

test('relists and reports missed deletions if etcd was compacted during a network outage', async () => {
  const lost = await createPod('lost');
  const kept = await createPod('kept');
  start();
  await waitUntilFresh();
  relay.block();
  await eventually('the store is stale', () => !store.isFresh());
  await directClient.delete(pods, lost.metadata, { gracePeriodSeconds: 0 });
  const late = await createPod('late');
  await compact(late.metadata.resourceVersion!);
  // Restart to clear the server's watch cache, which would survive the compaction.
  await stack.process('kube-apiserver').restart('SIGKILL');
  relay.unblock();
  await waitUntilFresh();
  expect(errors.map((error) => error.reason)).toContain('expired');
  expect(describeChanges().sort()).toEqual(['added kept', 'added late', 'added lost', 'deleted lost']);
  expect(store.isGone(lost.metadata.uid!)).toBe(true);
  expect(store.getByUid(kept.metadata.uid!)).toBeDefined();
});

test('a watch from a compacted resourceVersion fails with 410 Gone', async () => {
  const pod = await createPod('old');
  const newer = await createPod('newer');
  await compact(newer.metadata.resourceVersion!);
  await stack.process('kube-apiserver').restart('SIGKILL');
  const { resourceVersion } = pod.metadata;
  const signal = new AbortController().signal;
  const watch = directClient.watch(pods, { namespace, resourceVersion, timeoutSeconds: 60, signal });
  expect(await failureOf(watch.next())).toMatchObject({ reason: 'expired', status: 410 });
});

test('the store is stale while the API server restarts and misses nothing afterwards', async () => {
  const pod = await createPod('steady');
  start();
  await waitUntilFresh();
  await stack.process('kube-apiserver').kill();
  // The timeout is below the 5 s that it takes to detect a frozen server.
  await eventually('the store is stale', () => !store.isFresh());
  expect(store.size).toBe(1);
  await stack.process('kube-apiserver').start();
  const next = await createPod('after');
  expect(await caughtUp(next, 20_000)).toBe(true);
  await waitUntilFresh();
  expect(store.getByUid(pod.metadata.uid!)).toBeDefined();
  expect(describeChanges()).toEqual(['added steady', 'added after']);
});

test('detects a frozen API server within 6 s and recovers when it resumes', async () => {
  start();
  await waitUntilFresh();
  await assertFreezeIsDetected();
  const next = await createPod('after');
  expect(await caughtUp(next, 20_000)).toBe(true);
  await waitUntilFresh();
});

if (IS_FULL)
  test('detects a frozen API server over HTTP/1.1, which has no ping', async () => {
    const proxy = await startFaultProxy({ target: { kubeconfigPath: stack.kubeconfig } });
    await client.close();
    client = createKubernetesClient({ kubeconfigPath: proxy.kubeconfigPath });
    start();
    await waitUntilFresh();
    await assertFreezeIsDetected();
    await waitUntilFresh();
    await reflector.stop();
    await proxy.close();
  });

test('replaces a silently dropped connection to a healthy server', async () => {
  start();
  await waitUntilFresh();
  relay.blackholeOpenConnections();
  const blackholedAt = performance.now();
  const missed = await createPod('missed');
  await eventually('the missed pod arrived', () => store.getByUid(missed.metadata.uid!), { intervalMs: 20 });
  expect(performance.now() - blackholedAt).toBeLessThan(8_000);
  await waitUntilFresh();
});

test('stopping the reflector keeps the contents of the store and marks it stale', async () => {
  await createPod('last');
  start();
  await waitUntilFresh();
  await reflector.stop();
  expect(store.isFresh()).toBe(false);
  expect(store.size).toBe(1);
  expect(errors).toEqual([]);
});

/** Freezes the API server and asserts that the store becomes stale within 6 s. */
async function assertFreezeIsDetected(): Promise<void> {
  stack.process('kube-apiserver').freeze();
  const frozenAt = performance.now();
  try {
    await eventually('the store is stale', () => !store.isFresh(), { intervalMs: 20 });
    expect(performance.now() - frozenAt).toBeLessThan(6_000);
  } finally {
    stack.process('kube-apiserver').resume();
  }
}

/** Compacts etcd up to `revision`. */
async function compact(revision: string): Promise<void> {
  const url = `http://127.0.0.1:${stack.ports.etcd}/v3/kv/compaction`;
  const response = await fetch(url, { method: 'POST', body: JSON.stringify({ revision, physical: true }) });
  if (!response.ok) throw new Error(`etcd compaction failed: ${response.status} ${await response.text()}`);
}
