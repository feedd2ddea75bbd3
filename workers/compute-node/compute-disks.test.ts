import { expect, onTestFinished, test, vi } from 'vitest';
import { ClusterCache } from '../../activities/compute-node/clusters/cache.ts';
import type { ClusterEntry } from '../../activities/compute-node/clusters/registry.ts';
import { observeDisks } from '../../activities/compute-node/kept-disks.ts';
import { SETTLE_MS } from '../../core/compute-node/disks/compute-disk-writes.ts';
import { keyOf } from '../../core/compute-node/disks/compute-disks.ts';
import * as names from '../../core/compute-node/names.ts';
import { renderHoldPod } from '../../core/compute-node/pod/hold-pods.ts';
import type { LocalDisk } from '../../core/compute-node/protocol.ts';
import type { ComputeDisk } from '../../crds/compute/compute-disk.ts';
import type { ComputeNode } from '../../crds/compute/compute-node.ts';
import type { KubernetesObject, Pod } from '../../crds/kubernetes.ts';
import { ObjectStore } from '../../kubernetes/store.ts';
import { computeNode } from '../../test/support/fixtures/compute-nodes.ts';
import { apiError, FakeCluster } from '../../test/support/fixtures/fake-cluster.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import { syncComputeDisks } from './compute-disks.ts';
import type { ErasurePorts } from './disk-erasure.ts';
import { createErasureStarter } from './erasure-starter.ts';

useTestClock('manual');

const ID = '0b0e7d0c-3f0a-4a53-9c57-6d1f0c2a8e11';
const DISK: LocalDisk = { id: ID, owner: { namespace: 'team', name: 'db' } };
const CLAIM = {
  metadata: { namespace: 'team', name: 'vm-web-1', labels: { [names.NAME_LABEL]: 'web', [names.INSTANCE_LABEL]: '1' } },
};
const BOTH = [`team/${ID}`, 'team/vm-web-1'];

let version = 0;
function fill<T extends KubernetesObject>(store: ObjectStore<T>, ...objects: T[]): void {
  const resourceVersion = String(++version);
  const stamp = (object: T) => ({ ...object, metadata: { uid: keyOf(object), resourceVersion, ...object.metadata } });
  store.replace(objects.map(stamp), resourceVersion);
}

function freshStore<T extends KubernetesObject>(store = new ObjectStore<T>()): ObjectStore<T> {
  store.isFresh = () => true;
  return store;
}

const nodeAgent = (disks: LocalDisk[], ready: 'True' | 'False' = 'True'): Pod => ({
  metadata: {
    namespace: names.SYSTEM_NAMESPACE,
    name: 'agent',
    labels: { [names.NODE_AGENT_LABEL]: 'true' },
    annotations: {
      [names.NODE_REPORT_ANNOTATION]: JSON.stringify({ protocol: 2, accelerator: 'tcg', numaNodes: [], disks }),
    },
  },
  spec: { nodeName: 'node-1', containers: ['agent', 'vm'].map((name) => ({ name, image: name })) },
  status: { phase: 'Running', conditions: [{ type: 'Ready', status: ready }] },
});

const HOLD: Pod = {
  ...renderHoldPod('node-1', 'hold', { vmImage: 'vm', imagePullSecrets: [] }),
  status: { phase: 'Running' },
};

const holder = (): ComputeNode => {
  const placement = { cluster: 'east', clusterUid: 'uid', node: 'node-1', cpuMillis: 0, memoryMiB: 0, placedAt: '' };
  return { ...computeNode('db'), status: { placement: { ...placement, instanceId: ID, state: 'Bound' } } };
};

/** One cluster with a retained disk of each kind. */
function createFixture(servedNamespaces?: string[]) {
  const cache = new ClusterCache(servedNamespaces);
  fill(cache.nodes, { metadata: { name: 'node-1' } });
  fill(cache.pods, HOLD, nodeAgent([DISK]));
  fill(freshStore(cache.storage.claims), CLAIM);
  const connection = { uid: 'uid', cache, isFresh: () => true };
  const clusters = [{ name: 'east', connection }];
  const [client, warn, record] = [new FakeCluster(), vi.fn(), vi.fn()];
  const stores = { computeNodes: freshStore(), computeClusters: freshStore(), computeDisks: freshStore() };
  const namespaces = freshStore();
  fill(namespaces, { metadata: { name: 'team' } });
  const registry = { list: () => clusters as unknown as ClusterEntry[] };
  const ports = {
    ...stores,
    namespaces,
    servedNamespaces,
    client,
    log: { warn, info() {} },
    recorder: { record },
    nowMs: Date.now,
    clusters: registry,
    erasures: createErasureStarter(() => undefined),
  } as unknown as ErasurePorts;
  onTestFinished(syncComputeDisks(ports));
  const listed = () => client.all<ComputeDisk>('computedisks');
  /** Updates the cache once per second, and returns the keys of the ComputeDisks. The loop plans every 2 s. */
  const run = async (durationMs = SETTLE_MS + 3000) => {
    for (let elapsedMs = 0; elapsedMs < durationMs; elapsedMs += 1000) {
      fill(stores.computeDisks, ...listed());
      await vi.advanceTimersByTimeAsync(1000);
    }
    return listed().map(keyOf).toSorted();
  };
  return { ...stores, ports, cache, connection, clusters, client, warn, record, listed, run };
}

type Fixture = ReturnType<typeof createFixture>;

test('lists each disk once, and then writes nothing', async () => {
  const { run, client, clusters, connection, listed } = createFixture();
  clusters.push({ name: 'east-again', connection });
  expect(await run(60_000)).toEqual(BOTH);
  expect(client.requests).toEqual([`create computedisks ${ID}`, 'create computedisks vm-web-1']);
  expect(listed()[0]?.spec).toMatchObject({ cluster: 'east' });
  expect(listed()[0]?.spec.message).toBeUndefined();
});

test('a claim on a local volume is listed with its node, and does not depend on the node agent', async () => {
  const { run, cache, listed, ports } = createFixture();
  const matchFields = [{ key: 'metadata.name', operator: 'In' as const, values: ['node-1'] }];
  const volume = {
    metadata: { name: 'v' },
    spec: { nodeAffinity: { required: { nodeSelectorTerms: [{ matchFields }] } } },
  };
  fill(freshStore(cache.storage.volumes), volume);
  fill(cache.storage.claims, { ...CLAIM, spec: { volumeName: 'v' } });
  fill(cache.pods, HOLD);
  await run(20_000);
  expect(listed().map(({ spec }) => spec)).toMatchObject([{ claimName: 'vm-web-1', node: 'node-1' }]);
  expect(observeDisks(ports)?.clusters[0]?.disks).toMatchObject([{ listed: { spec: { node: 'node-1' } } }]);
  fill(cache.storage.claims);
  expect(await run()).toEqual([]);
});

test('does not list a disk whose report outlasts its VM for a moment', async () => {
  const { run, cache, computeNodes, client } = createFixture();
  fill(computeNodes, holder());
  await run();
  fill(computeNodes);
  await run(SETTLE_MS);
  fill(cache.pods, HOLD, nodeAgent([]));
  await run();
  expect(client.requests).toEqual(['create computedisks vm-web-1']);
});

test.each<[string, (fixture: Fixture) => unknown, string[]]>([
  ['the cluster is unreachable', ({ connection }) => (connection.isFresh = () => false), BOTH],
  ['the node agent is not ready', ({ cache }) => fill(cache.pods, HOLD, nodeAgent([DISK], 'False')), BOTH],
  ['the claims cannot be watched', ({ cache }) => (cache.storage.claims.isFresh = () => false), BOTH],
  ['the claim is deleted', ({ cache }) => fill(cache.storage.claims), [`team/${ID}`]],
  ['the directory is removed', ({ cache }) => fill(cache.pods, HOLD, nodeAgent([])), ['team/vm-web-1']],
  ['the node is removed', ({ cache }) => [fill(cache.nodes), fill(cache.pods)], BOTH],
  ['the ComputeCluster is removed', ({ clusters }) => clusters.pop(), []],
  [
    'a VM holds the disk of a node that does not report',
    ({ cache, computeNodes }) => [fill(cache.pods), fill(computeNodes, holder())],
    ['team/vm-web-1'],
  ],
])('when %s', async (_, change, remaining) => {
  const fixture = createFixture();
  await fixture.run();
  change(fixture);
  expect(await fixture.run()).toEqual(remaining);
});

test.for([
  ['HandedOver', [{ state: 'Lost' }], ['DiskAtRisk', 'DiskLost']],
  ['Incomplete', [], []],
] as const)('the remnant %s is listed, but no VM finds it', async ([remnant, afterLoss, reasons]) => {
  const { run, cache, listed, record } = createFixture();
  fill(cache.storage.claims);
  fill(cache.nodes, { metadata: { name: 'node-1' }, spec: { unschedulable: true } });
  fill(cache.pods, HOLD, nodeAgent([{ ...DISK, remnant }]));
  await run();
  expect(listed().map(({ spec }) => spec)).toMatchObject([{ state: 'Orphaned', reason: remnant }]);
  expect([cache.storage.findDisks('team', ID), cache.storage.listDisksOwnedBy(DISK.owner!)]).toEqual([[], []]);
  fill(cache.nodes);
  fill(cache.pods);
  await run();
  expect(listed().map(({ spec }) => spec)).toMatchObject(afterLoss);
  expect(record.mock.calls.map(([{ reason }]) => reason)).toEqual(reasons);
});

test.each([
  ['lists it, if the node is not ready', 'Unknown', BOTH],
  ['waits for the agent, if the node is ready', 'True', ['team/vm-web-1']],
] as const)('a disk is only in the last report of a node agent: %s', async (_, status, expected) => {
  const { run, cache, client } = createFixture();
  fill(cache.nodes, { metadata: { name: 'node-1' }, status: { conditions: [{ type: 'Ready', status }] } });
  fill(cache.pods, HOLD, nodeAgent([DISK], 'False'));
  expect(await run(60_000)).toEqual(expected);
  expect(client.requests).toHaveLength(expected.length);
});

test('writes nothing while the ComputeNodes are not known', async () => {
  const { run, computeNodes } = createFixture();
  computeNodes.isFresh = () => false;
  expect(await run()).toEqual([]);
});

test('a refused write is retried with backoff, and delays no other', async () => {
  const { run, client, warn } = createFixture();
  client.fail({ verb: 'create', name: ID, error: apiError('forbidden', 'exceeded quota'), times: 8 });
  expect(await run(60_000)).toEqual(['team/vm-web-1']);
  expect(warn.mock.calls.length).toBeLessThan(8);
  expect(warn.mock.calls[0]?.[0]).toEqual({ name: `team/${ID}`, problem: 'exceeded quota' });
  expect(await run(600_000)).toEqual(BOTH);
});

test('an update that the API server does not store is repeated with backoff', async () => {
  const { run, client, clusters, listed } = createFixture();
  await run();
  const patch = vi.spyOn(client, 'patch').mockImplementation(async () => listed()[0] as never);
  clusters[0]!.name = 'west';
  await run(60_000);
  // Two disks, each after 0, 1, 3, 7, 15 and 31 s.
  expect(patch).toHaveBeenCalledTimes(12);
});

test("a claim of another namespace with the name of a dead node's disk does not hide that", async () => {
  const { run, cache } = createFixture();
  fill(cache.pods);
  fill(cache.storage.claims, { metadata: { ...CLAIM.metadata, namespace: 'gone', name: ID } });
  await run();
  fill(cache.pods, HOLD, nodeAgent([DISK], 'False'));
  expect(await run()).toEqual([`${names.SYSTEM_NAMESPACE}/${ID}`, `team/${ID}`]);
});

test('lists no disk that may be held in a namespace which is not served', async () => {
  const { run, cache } = createFixture(['other']);
  fill(cache.pods, HOLD, nodeAgent([DISK, { id: ID.replace('0', '1') }]));
  expect(await run()).toEqual([]);
});

test('lists no disk of a served namespace whose VMs cannot be watched', async () => {
  const { run, computeNodes } = createFixture(['team']);
  computeNodes.feedFor('team').health.isRefused = true;
  expect(await run()).toEqual([]);
});
