import { expect, onTestFinished, test, vi } from 'vitest';
import { findList, formatList, LIST_CONDITION, parseList } from '../../core/protection/namespace-list.ts';
import { EVICTION_WEBHOOK } from '../../crds/api.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import type { PlayerGuard } from '../../crds/player-guard.ts';
import type { Patch } from '../../kubernetes/patches.ts';
import { ObjectStore } from '../../kubernetes/store.ts';
import type { StoreFeed } from '../../kubernetes/store-feed.ts';
import { FakeCluster } from '../../test/support/fixtures/fake-cluster.ts';
import { aWorkload, iso, NOW } from '../../test/support/fixtures/pods.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import { GUARDED_POD_INDEXES } from '../players/servers.ts';
import { keepNamespaceList } from './namespace-list.ts';

useTestClock('manual');

const NAMESPACES = ['eu', 'us'];
const FLEET = { fleet: { maxPods: 1 } };

function sync(feed: StoreFeed<PlayerGuard>): void {
  feed.replace([], '1');
  feed.health.markConnected();
  feed.health.recordContact();
}

/** The guards of the namespaces in `unread` have not been listed. */
function lead(stored: string[] | undefined, unread: string[] = []) {
  const cluster = new FakeCluster();
  const guardStores = {
    guards: new ObjectStore<PlayerGuard>(),
    pods: new ObjectStore<Pod>({ indexes: GUARDED_POD_INDEXES }),
  };
  for (const namespace of NAMESPACES) {
    const feed = guardStores.guards.feedFor(namespace);
    if (!unread.includes(namespace)) sync(feed);
  }
  const matchConditions = stored && [{ name: LIST_CONDITION, expression: formatList(new Set(stored))! }];
  const state = { webhooks: [{ name: EVICTION_WEBHOOK, matchConditions }], isRefusing: false };
  const client = {
    get: async () => ({ metadata: { name: 'holdfast' }, webhooks: state.webhooks }),
    async patch(_type: unknown, _ref: unknown, patch: Patch & { body: Pick<typeof state, 'webhooks'> }) {
      if (state.isRefusing) throw new Error('refused');
      state.webhooks = patch.body.webhooks;
    },
  };
  const unlisted = new Set<string | undefined>();
  const ports = { client, log: { warn() {} }, stores: cluster.stores, guardStores, namespaces: NAMESPACES };
  onTestFinished(keepNamespaceList(ports as never, unlisted));
  return {
    ...{ state, unlisted, guards: guardStores.guards },
    put: (namespace: string, spec: object, metadata = {}) =>
      cluster.put('gamedeployments', {
        ...aWorkload(spec),
        metadata: { namespace, name: 'lobby', uid: namespace, ...metadata },
      }),
    async readAfter(ms: number) {
      await vi.advanceTimersByTimeAsync(ms);
      const expression = findList(state.webhooks[0]!);
      return expression && parseList(expression);
    },
  };
}

test('a namespace is listed at once, for as long as a workload has something to wait for', async () => {
  const { put, readAfter } = lead(undefined);
  put('us', {});
  expect(await readAfter(1)).toEqual([]);
  put('eu', FLEET, { generation: 1 });
  expect(await readAfter(1)).toEqual(['eu']);
  put('eu', FLEET, { generation: 2, deletionTimestamp: iso(NOW), finalizers: ['example.com/keep'] });
  expect(await readAfter(1)).toEqual(['eu']);
  put('eu', {}, { generation: 3 });
  expect(await readAfter(1)).toEqual([]);
});

test('no first list is written until the caches have synced', async () => {
  const { put, readAfter, guards } = lead(undefined, ['us']);
  put('eu', FLEET);
  expect(await readAfter(3_000)).toBeUndefined();
  sync(guards.feedFor('us'));
  expect(await readAfter(2_000)).toEqual(['eu']);
});

test('a namespace that cannot be read stays, and others are still added', async () => {
  const { put, readAfter, guards } = lead(['us'], ['us']);
  put('eu', FLEET);
  expect(await readAfter(3_000)).toEqual(['eu', 'us']);
  sync(guards.feedFor('us'));
  expect(await readAfter(2_000)).toEqual(['eu']);
});

test('a namespace counts as unlisted while its write fails', async () => {
  const { put, readAfter, state, unlisted } = lead([]);
  state.isRefusing = true;
  put('eu', FLEET);
  expect([await readAfter(1), [...unlisted]]).toEqual([[], ['eu']]);
  state.isRefusing = false;
  expect([await readAfter(3_000), [...unlisted]]).toEqual([['eu'], []]);
});
