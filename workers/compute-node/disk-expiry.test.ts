/** The races between the leader and a VM that takes an expiring disk. The leader's cache never shows that VM. */

import { expect, onTestFinished, test, vi } from 'vitest';
import { ClusterCache } from '../../activities/compute-node/clusters/cache.ts';
import { stopErasure } from '../../activities/compute-node/qemu/erasure.ts';
import { erasePodRef, isGated, renderRetainPod } from '../../core/compute-node/pod/cleanup-pod.ts';
import { ObjectStore } from '../../kubernetes/store.ts';
import { computeNode } from '../../test/support/fixtures/compute-nodes.ts';
import { apiError, FakeCluster } from '../../test/support/fixtures/fake-cluster.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import { type DiskExpiryPorts, expireDisks } from './disk-expiry.ts';

useTestClock('manual');

const ID = '0b0e7d0c-3f0a-4a53-9c57-6d1f0c2a8e11';
const IMAGE = { vmImage: 'vm', imagePullSecrets: [] };
const DISK = { name: ID, diskId: ID, node: 'n1', owner: { namespace: 'default', name: 'db' } };
const TAKER = computeNode('next', { image: undefined, root: { disk: ID } });

function createFixture(overrides: object = {}) {
  const [client, cache, record] = [new FakeCluster(), new ClusterCache(), vi.fn()];
  client.hasKubelet = false;
  cache.storage.listDisks = () => [{ ...DISK, expiresAt: '2026-01-01T00:00:00Z' }];
  cache.describeNode = () => ({ node: 'Ready' });
  cache.runtimeOf = () => ({
    ...IMAGE,
    agentImage: 'agent',
    accelerator: 'tcg',
    numaNodes: [],
    protocol: 2,
    disks: [],
  });
  const empty = Object.assign(new ObjectStore(), { isFresh: () => true });
  const ports = {
    client,
    log: { info() {}, warn() {} },
    recorder: { record },
    nowMs: () => Date.parse('2026-01-02T00:00:00Z'),
    computeNodes: empty,
    computeDisks: empty,
    namespaces: empty,
    clusters: { list: () => [{ name: 'east', connection: { uid: 'uid', client, cache, isFresh: () => true } }] },
  };
  onTestFinished(expireDisks({ ...ports, ...overrides } as unknown as DiskExpiryPorts));
  /** Resolves to whether the erase pod may start. */
  const run = async () => {
    await vi.advanceTimersByTimeAsync(7000);
    const pod = client.pod(erasePodRef(ID).name);
    return pod !== undefined && !isGated(pod);
  };
  return { client, cache, record, run };
}

test('a VM that comes after the gate is removed does not get the disk', async () => {
  const { client, record, run } = createFixture();
  expect(await run()).toBe(true);
  expect(record.mock.calls).toMatchObject([[{ reason: 'DiskExpired' }]]);
  await expect(stopErasure(client, ID)).rejects.toThrow('is being erased');
});

test.each([
  ['a VM names the disk', (client: FakeCluster) => client.put('computenodes', TAKER)],
  ['a VM that is gone has taken the disk', (client: FakeCluster) => client.put('pods', renderRetainPod(DISK, IMAGE))],
])('the gated pod is deleted if %s', async (_, take) => {
  const { client, record, run } = createFixture();
  take(client);
  expect(await run()).toBe(false);
  expect(client.requests).toContain(`delete pods ${erasePodRef(ID).name}`);
  expect(record).not.toHaveBeenCalled();
});

test('a VM that comes between the check and the removal of the gate deletes the pod', async () => {
  const { client, run } = createFixture();
  const patch = client.patch.bind(client);
  client.patch = async (type, ref, body) => {
    await stopErasure(client, ID);
    expect(client.pod(ref.name)).toBeUndefined();
    client.put('computenodes', TAKER);
    return patch(type, ref, body);
  };
  await vi.advanceTimersByTimeAsync(7000);
  expect(client.requests).toContain(`patch pods ${erasePodRef(ID).name}`);
  expect(await run()).toBe(false);
});

test("the event does not go to another namespace's ComputeDisk of the same name", async () => {
  const computeDisks = new ObjectStore();
  computeDisks.replace([{ metadata: { namespace: 'other', name: ID }, spec: { claimName: ID } } as never], '1');
  const { record, run } = createFixture({ computeDisks });
  await run();
  expect(record.mock.calls).toMatchObject([[{ regarding: { namespace: 'holdfast-vm-system' } }]]);
});

test.for([
  ['is not listed', ['other'], false, false],
  ['has lost its Role', ['default'], true, false],
  ['was deleted with its Role', ['default'], false, true],
] as const)('the disk of a namespace that %s', async ([, servedNamespaces, exists, isErased]) => {
  const { client, run } = createFixture({ servedNamespaces, computeNodes: new ObjectStore() });
  // The cache of namespaces lags, and has none.
  if (exists) client.put('namespaces', { metadata: { name: 'default' } });
  const list = client.list.bind(client);
  client.list = (type, options) =>
    options?.namespace === 'default' ? Promise.reject(apiError('forbidden')) : list(type, options);
  expect(await run()).toBe(isErased);
});
