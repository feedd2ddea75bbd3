import { expect, test, vi } from 'vitest';
import { RECOVERY_MS } from '../../core/admission/drains.ts';
import { PROTECTED_LABEL } from '../../core/compute-node/names.ts';
import { holdPodRef } from '../../core/compute-node/pod/hold-pods.ts';
import { COMPONENT_LABEL } from '../../crds/api.ts';
import { createClocks } from '../../kubernetes/clocks.ts';
import { iso, NOW } from '../../test/support/fixtures/pods.ts';
import { createLastReplicaPlugin } from './last-replica.ts';

const namespace = 'holdfast-system';
const NODE = { metadata: { name: 'node' }, spec: { unschedulable: true } };
const aServer = (name: string, status: object, component = 'admission') => ({
  metadata: {
    name,
    namespace,
    uid: name,
    labels: { [COMPONENT_LABEL]: component },
    creationTimestamp: iso(NOW - RECOVERY_MS),
  },
  spec: { nodeName: 'node', containers: [] },
  status,
});

test('the last server outlasts the first evictions of each drain, and then deletes itself', async () => {
  const last = aServer('holdfast-admission-a', { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] });
  const client = {
    get: async ({ kind }: { kind: string }) => (kind === 'Node' ? NODE : last),
    list: async () => ({ items: [last, aServer('holdfast-admission-b', { phase: 'Pending' })] }),
    delete: vi.fn(),
  };
  let nowMs = NOW;
  const ports = {
    client,
    ownNamespace: namespace,
    resultValidMs: 60_000,
    clocks: createClocks(
      () => nowMs,
      () => nowMs,
    ),
  };
  const plugin = createLastReplicaPlugin(ports as never, () => false);
  const evictAfter = async (seconds: number) => {
    nowMs += seconds * 1_000;
    const request = { namespace, subResource: 'eviction', object: { metadata: { name: last.metadata.name } } };
    return (await plugin(request as never, new AbortController().signal)).allowed;
  };
  // The second request is that of another drain.
  for (const seconds of [0, 120, 55]) expect(await evictAfter(seconds)).toBe(false);
  expect(client.delete).not.toHaveBeenCalled();
  expect(await evictAfter(5)).toBe(true);
  expect(client.delete).toHaveBeenCalledOnce();
});

test('the last allocator outlasts a waiting drain, and is deleted before the last admission server', async () => {
  const ready = { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] };
  const all = ['admission', 'allocator'].flatMap((name) => [
    aServer(name, ready, name),
    aServer(`${name}-replacement`, { phase: 'Pending' }, name),
  ]);
  const deleted: string[] = [];
  const client = {
    get: async ({ kind }: { kind: string }, { name }: { name: string }) =>
      kind === 'Node' ? NODE : all.find((pod) => pod.metadata.name === name),
    list: async (_: unknown, { labelSelector }: { labelSelector: string }) => ({
      items: all.filter(({ metadata }) => labelSelector.endsWith(metadata.labels[COMPONENT_LABEL])),
    }),
    delete: async (_: unknown, { name }: { name: string }) => deleted.push(name),
  };
  let nowMs = NOW;
  const ports = { client, ownNamespace: namespace, resultValidMs: 60_000 };
  const lastMatchEndsMs = NOW + 120_000;
  const clocks = createClocks(
    () => nowMs,
    () => nowMs,
  );
  const plugin = createLastReplicaPlugin({ ...ports, clocks } as never, () => nowMs < lastMatchEndsMs);
  const drainUntil = async (endMs: number) => {
    for (; nowMs < endMs; nowMs += 5_000)
      for (const name of ['admission', 'allocator'].filter((each) => !deleted.includes(each))) {
        const request = { namespace, subResource: 'eviction', object: { metadata: { name } } };
        await plugin(request as never, new AbortController().signal);
      }
  };
  await drainUntil(lastMatchEndsMs);
  expect(deleted).toEqual([]);
  await drainUntil(lastMatchEndsMs + 120_000);
  expect(deleted).toEqual(['allocator', 'admission']);
});

test('an only controller that serves the webhooks outlasts a waiting drain', async () => {
  const ready = { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] };
  const containers = [{ name: 'controller', ports: [{ name: 'admission', containerPort: 9443 }] }];
  const only = { ...aServer('holdfast-a', ready, 'controller'), spec: { nodeName: 'node', containers } };
  const client = {
    get: async ({ kind }: { kind: string }) => (kind === 'Node' ? NODE : only),
    list: async () => ({ items: [only] }),
    delete: vi.fn(),
  };
  let nowMs = NOW;
  const ports = { client, ownNamespace: namespace, resultValidMs: 60_000 };
  const lastPlayerLeavesMs = NOW + 2 * RECOVERY_MS;
  const clocks = createClocks(
    () => nowMs,
    () => nowMs,
  );
  const plugin = createLastReplicaPlugin({ ...ports, clocks } as never, () => nowMs < lastPlayerLeavesMs);
  const request = { namespace, subResource: 'eviction', object: { metadata: { name: only.metadata.name } } };
  const isAllowed = async () => (await plugin(request as never, new AbortController().signal)).allowed;
  for (; nowMs < lastPlayerLeavesMs; nowMs += 5_000) expect(await isAllowed()).toBe(false);
  expect(await isAllowed()).toBe(true);
});

test('the only controller outlasts the VMs of its node, and then lets Temporal go first', async () => {
  const running = { phase: 'Running', containerStatuses: [{ name: 'controller', state: { running: {} } }] };
  const own = [aServer('holdfast-temporal-0', running, 'temporal'), aServer('holdfast-a', running, 'controller')];
  const labels: object = { [PROTECTED_LABEL]: 'true' };
  const hold = { metadata: { ...holdPodRef('node', 'hold'), labels }, spec: { nodeName: 'node' } };
  const client = {
    get: async (_: unknown, { name }: { name: string }) =>
      [NODE, hold, ...own].find((each) => each.metadata.name === name),
    list: async () => ({ items: [own[1]] }),
  };
  let nowMs = NOW;
  const clocks = createClocks(
    () => nowMs,
    () => nowMs,
  );
  const plugin = createLastReplicaPlugin(
    { client, ownNamespace: namespace, resultValidMs: 60_000, clocks } as never,
    () => false,
  );
  const evict = async ({ metadata }: (typeof own)[0]) =>
    (await plugin({ namespace, subResource: 'eviction', object: { metadata } } as never, new AbortController().signal))
      .allowed;
  for (; nowMs < NOW + 2 * RECOVERY_MS; nowMs += 30_000) expect(await evict(own[1]!)).toBe(false);
  Object.assign(own[0]!.metadata, { labels });
  hold.metadata.labels = {};
  expect(await evict(own[1]!)).toBe(false);
  Object.assign(own[0]!.metadata, { labels: {} });
  expect(await evict(own[1]!)).toBe(true);
});
