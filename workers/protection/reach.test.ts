import { expect, onTestFinished, test, vi } from 'vitest';
import { toRegExp } from '../../core/protection/pod-names.ts';
import { planWebhooks, REACH_CONDITION, readLists } from '../../core/protection/reach.ts';
import { controllerReferenceTo } from '../../core/util/ownership.ts';
import { EVICTION_WEBHOOK } from '../../crds/api.ts';
import type { Pod, Webhook } from '../../crds/kubernetes.ts';
import type { PlayerGuard } from '../../crds/player-guard.ts';
import { ObjectStore } from '../../kubernetes/store.ts';
import type { StoreFeed } from '../../kubernetes/store-feed.ts';
import { FakeCluster } from '../../test/support/fixtures/fake-cluster.ts';
import { aPod, aWorkload, iso, NOW } from '../../test/support/fixtures/pods.ts';
import { aGameStatefulSet } from '../../test/support/fixtures/stateful-sets.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import { GUARDED_POD_INDEXES } from '../players/servers.ts';
import { WebhookReach } from './reach.ts';

useTestClock('manual');

const NAMESPACES = ['eu', 'us'];
const FLEET = { fleet: { maxPods: 1 } };
const PODS = ['eu/lobby-x2x4z', 'eu/adopted', 'eu/shop-0', 'us/world-0'];

function sync(feed: StoreFeed<PlayerGuard>, guards: object[] = []): void {
  feed.replace(guards as PlayerGuard[], '1');
  feed.health.markConnected();
  feed.health.recordContact();
}

/** The guards of the namespaces in `unread` have not been listed. */
function lead(stored: Record<string, string[]> | undefined, unread: string[] = []) {
  const cluster = new FakeCluster();
  const guardStores = {
    guards: new ObjectStore<PlayerGuard>(),
    pods: new ObjectStore<Pod>({ indexes: GUARDED_POD_INDEXES }),
  };
  for (const namespace of NAMESPACES) {
    const feed = guardStores.guards.feedFor(namespace);
    if (!unread.includes(namespace)) sync(feed);
  }
  const { rules, expression } = planWebhooks({
    names: new Map(Object.entries(stored ?? {})),
    selectors: new Map(),
  })[0]!;
  const written = stored && { rules, matchConditions: [{ name: REACH_CONDITION, expression }] };
  const state = { webhook: { name: EVICTION_WEBHOOK, ...written } as Webhook, isRefusing: false };
  const client = {
    get: async () => ({ metadata: { name: 'holdfast' }, webhooks: [state.webhook] }),
    async patch(_type: unknown, _ref: unknown, { body }: { body: { webhooks: Webhook[] } }) {
      if (state.isRefusing) throw new Error('refused');
      Object.assign(state.webhook, body.webhooks[0]);
    },
  };
  const ports = { client, log: { warn() {} }, stores: cluster.stores, guardStores, namespaces: NAMESPACES };
  const reach = new WebhookReach({ ...ports, ownNamespace: 'holdfast' } as never);
  onTestFinished(reach.lead());
  return {
    ...{ cluster, state, reach, guards: guardStores.guards },
    put: (namespace: string, spec: object, metadata = {}) =>
      cluster.put('gamedeployments', {
        ...aWorkload(spec),
        metadata: { namespace, name: 'lobby', uid: namespace, ...metadata },
      }),
    async heldAfter(ms: number) {
      await vi.advanceTimersByTimeAsync(ms);
      const lists = readLists(state.webhook);
      return lists && PODS.filter((pod) => toRegExp(lists.get(pod.slice(0, 2)) ?? []).test(pod.slice(3)));
    },
  };
}

test.each([
  ['OrderedReady worlds', {}, ['us/world-0']],
  ['Parallel worlds', { podManagementPolicy: 'Parallel' }, []],
  ['one world', { replicas: 1 }, []],
  ['no world', { volumeClaimTemplates: [] }, []],
])('without players or a hook, whether a GameStatefulSet with %s is held', async (_, changes, held) => {
  const { cluster, heldAfter } = lead({});
  const set = aGameStatefulSet({ replicas: 2, volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: {} }] });
  Object.assign(set.spec.template.spec.containers[0]!, { volumeMounts: [{ name: 'data', mountPath: '/data' }] });
  const metadata = { namespace: 'us', name: 'world', uid: 'world' };
  cluster.put('gamestatefulsets', { ...set, metadata, spec: { ...set.spec, ...changes } } as typeof set);
  expect(await heldAfter(1_000)).toEqual(held);
});

test('the pods of a workload are held for as long as it has something to wait for, whatever their names', async () => {
  const { cluster, put, heldAfter } = lead(undefined);
  expect(await heldAfter(1)).toEqual([]);
  const workload = put('eu', FLEET, { generation: 1 });
  expect(await heldAfter(300)).toEqual(['eu/lobby-x2x4z']);
  const metadata = { namespace: 'eu', name: 'adopted', ownerReferences: [controllerReferenceTo(workload)] };
  cluster.put('pods', { ...aPod('r1', 'adopted').build(), metadata });
  put('eu', FLEET, { generation: 2, deletionTimestamp: iso(NOW), finalizers: ['example.com/keep'] });
  expect(await heldAfter(300)).toEqual(['eu/lobby-x2x4z', 'eu/adopted']);
  put('eu', {}, { generation: 3 });
  expect(await heldAfter(300)).toEqual([]);
});

test('the webhook gets its rule with its first names, once the caches have synced', async () => {
  const { put, heldAfter, guards, state } = lead(undefined, ['us']);
  put('eu', FLEET);
  expect([await heldAfter(3_000), state.webhook.rules]).toEqual([undefined, undefined]);
  sync(guards.feedFor('us'));
  expect([await heldAfter(2_000), state.webhook.rules?.length]).toEqual([['eu/lobby-x2x4z'], 1]);
});

test("a namespace keeps its names until its guards and their workloads have been read, and others' are still added", async () => {
  const { put, heldAfter, guards, reach } = lead({ us: ['world-[0-9]+'] }, ['us']);
  const guard = { metadata: { namespace: 'us', name: 'world', uid: 'world' }, spec: { selector: {} } };
  put('eu', FLEET);
  expect(await heldAfter(3_000)).toEqual(['eu/lobby-x2x4z', 'us/world-0']);
  sync(guards.feedFor('us'), [guard]);
  expect(await heldAfter(3_000)).toEqual(['eu/lobby-x2x4z', 'us/world-0']);
  reach.noteGuardedNames(guard as PlayerGuard, []);
  expect(await heldAfter(300)).toEqual(['eu/lobby-x2x4z']);
});

test('a namespace counts as unlisted while its write fails', async () => {
  const { put, heldAfter, state, reach } = lead({});
  state.isRefusing = true;
  put('eu', FLEET);
  expect([await heldAfter(300), reach.isListed('eu')]).toEqual([[], false]);
  state.isRefusing = false;
  expect([await heldAfter(3_000), reach.isListed('eu')]).toEqual([['eu/lobby-x2x4z'], true]);
});
