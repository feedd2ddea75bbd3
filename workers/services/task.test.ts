import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { SERVICE_KIND_LABEL } from '../../core/pods/own-service.ts';
import { controllerReferenceTo } from '../../core/util/ownership.ts';
import { findAddressCondition } from '../../core/workload/status/leader-conditions.ts';
import type { GameStatefulSet } from '../../crds/game-stateful-set.ts';
import type { Service } from '../../crds/gateway.ts';
import { ObjectStore } from '../../kubernetes/store.ts';
import { WatchHealth } from '../../kubernetes/watch-health.ts';
import { apiError, FakeCluster } from '../../test/support/fixtures/fake-cluster.ts';
import { aGamePod, PLAYERS } from '../../test/support/fixtures/game-pods.ts';
import { aPod, NOW } from '../../test/support/fixtures/pods.ts';
import {
  aServiceOf,
  aZoneSet,
  BALANCER_IP,
  OWN_BALANCER,
  sharing,
  withIngress,
} from '../../test/support/fixtures/services.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import { findServiceOf, serviceIndexes } from './cache.ts';
import { keepServices } from './task.ts';

useTestClock('manual');

function createStore(): ObjectStore<Service> {
  const store = new ObjectStore<Service>({ ...serviceIndexes, health: new WatchHealth(() => 0) });
  store.replace([], '1');
  store.health.markConnected();
  store.health.recordContact();
  return store;
}

function createFixture(...sets: GameStatefulSet[]) {
  vi.setSystemTime(NOW);
  const [cluster, own, others] = [new FakeCluster(), createStore(), createStore()];
  const watch = { lagMs: 0 };
  cluster.server.listeners.push((plural, type, object) => {
    const store = object.metadata.labels?.[SERVICE_KIND_LABEL] ? own : others;
    const copy = structuredClone(object);
    if (plural === 'services') setTimeout(() => store.apply(type, copy), watch.lagMs);
  });
  for (const set of sets) cluster.put('gamestatefulsets', set);
  const [log, recorder] = [{ info: vi.fn(), warn: vi.fn() }, { record: vi.fn() }];
  const ports = { client: cluster, stores: cluster.stores, log, recorder, nowMs: Date.now, isStandby: () => false };
  const game = { players: 1 };
  Object.assign(ports, { queryPlayers: async () => game });
  const all = () => cluster.all<Service>('services');
  return {
    ...{ cluster, own, watch, recorder, all, game },
    start: () => onTestFinished(keepServices({ ...ports, own, others })),
    numbers: () => all().map(({ spec }) => spec?.ports?.[0]?.port),
    reason: () => findAddressCondition(cluster.all<GameStatefulSet>('gamestatefulsets')[0]!)?.reason,
  };
}

test('500 Services cost one request each, and none at rest', async () => {
  const { cluster, start, all, reason } = createFixture(
    aZoneSet({ replicas: 500, serviceTemplate: sharing(7000, 7499) }),
  );
  start();
  await vi.advanceTimersByTimeAsync(9_000);
  expect([cluster.requests.filter((each) => each.includes('services')).length, reason()]).toEqual([
    500,
    'ServicePending',
  ]);
  for (const service of all()) cluster.put('services', withIngress(service, { ip: BALANCER_IP }));
  await vi.advanceTimersByTimeAsync(1_000);
  cluster.requests.length = 0;
  await vi.advanceTimersByTimeAsync(120_000);
  expect([cluster.requests, reason()]).toEqual([[], undefined]);
});

test('gives no number twice while the cache lags, and each namespace has its own', async () => {
  const spec = { serviceTemplate: sharing(7000, 7003) };
  const { cluster, start, watch, numbers } = createFixture(aZoneSet(spec));
  watch.lagMs = 5_000;
  start();
  await vi.advanceTimersByTimeAsync(0);
  cluster.put('gamestatefulsets', aZoneSet(spec, 'arena'));
  await vi.advanceTimersByTimeAsync(20_000);
  expect(numbers().sort()).toEqual([7000, 7001, 7002, 7003]);
  expect(cluster.requests.filter((each) => each.includes('services'))).toHaveLength(4);
  const theirs = aZoneSet(spec);
  cluster.put('gamestatefulsets', { ...theirs, metadata: { ...theirs.metadata, namespace: 'team', uid: 'other' } });
  await vi.advanceTimersByTimeAsync(1_000);
  expect(numbers().sort()).toEqual([7000, 7000, 7001, 7001, 7002, 7003]);
});

test('reports a refusal once, goes on with the other Services, and tries again later', async () => {
  const { cluster, start, all, reason, recorder } = createFixture(aZoneSet());
  cluster.fail({ verb: 'create', name: 'zone-0', error: apiError('forbidden'), times: 2 });
  start();
  await vi.advanceTimersByTimeAsync(35_000);
  expect([all().length, reason(), recorder.record.mock.calls.length]).toEqual([1, 'ServiceRefused', 1]);
  await vi.advanceTimersByTimeAsync(10_000);
  expect([all().length, reason()]).toEqual([2, 'ServicePending']);
});

test("writes neither to a user's Service nor to a copy of one of its own", async () => {
  const { cluster, start, reason } = createFixture(aZoneSet({ replicas: 1 }));
  cluster.put('services', { metadata: { namespace: 'default', name: 'zone-0' } });
  cluster.put('services', { metadata: { ...aServiceOf('lobby-a').metadata, name: 'lobby-copy' } });
  await vi.advanceTimersByTimeAsync(0);
  start();
  await vi.advanceTimersByTimeAsync(60_000);
  expect([cluster.requests.filter((each) => each.includes('services')), reason()]).toEqual([[], 'ServiceNameTaken']);
});

test('deletes the Service of a workload that went while there was no leader, but not while it cannot see the pods', async () => {
  const { cluster, start, all } = createFixture();
  cluster.put('services', aServiceOf('lobby-a'));
  const isWatching = vi.spyOn(cluster.stores.pods.health, 'isWatching').mockReturnValue(false);
  start();
  await vi.advanceTimersByTimeAsync(60_000);
  expect(all()).toHaveLength(1);
  isWatching.mockRestore();
  await vi.advanceTimersByTimeAsync(1_000);
  expect(all()).toEqual([]);
});

test('of two Services with one number, only the first gives an address', async () => {
  const { cluster, own } = createFixture();
  const names = ['lobby-a', 'lobby-b'];
  for (const name of names) cluster.put('services', aServiceOf(name, sharing(7000, 7009)));
  await vi.advanceTimersByTimeAsync(0);
  expect(names.map((name) => findServiceOf(own, aPod('r1', name).build()) !== undefined)).toEqual([true, false]);
});

describe('an edit of the template', () => {
  const withPorts = (...numbers: number[]) => ({
    spec: { ...OWN_BALANCER.spec, ports: numbers.map((port, index) => ({ name: index ? 'query' : 'game', port })) },
  });

  async function edit(serviceTemplate: object, players: object = {}) {
    const set = aZoneSet({ replicas: 1, players: { ...PLAYERS, ...players } }, 'lobby');
    const fixture = createFixture(set);
    const { cluster } = fixture;
    const pod = aGamePod(0, 'occupied').build();
    cluster.put('pods', { ...pod, metadata: { ...pod.metadata, ownerReferences: [controllerReferenceTo(set)] } });
    fixture.start();
    await vi.advanceTimersByTimeAsync(1_000);
    cluster.put('gamestatefulsets', {
      ...set,
      metadata: { ...set.metadata, generation: 9 },
      spec: { ...set.spec, serviceTemplate },
    });
    const portsAfter = async (ms: number) => {
      await vi.advanceTimersByTimeAsync(ms);
      return fixture.all()[0]?.spec?.ports?.map(({ port }) => port);
    };
    return { ...fixture, portsAfter };
  }

  test('that adds a port applies at once', async () => {
    expect(await (await edit(withPorts(7777, 7778))).portsAfter(1_000)).toEqual([7777, 7778]);
  });

  test('that moves a port waits for the label, and then for a last count', async () => {
    const { cluster, game, portsAfter, reason } = await edit(withPorts(8888));
    expect([await portsAfter(60_000), reason()]).toEqual([[7777], 'ServiceEditWaits']);
    cluster.touch('lobby-0', ({ metadata }) => Object.assign(metadata.labels!, { 'holdfast.dev/players': 'empty' }));
    expect(await portsAfter(60_000)).toEqual([7777]);
    game.players = 0;
    expect([await portsAfter(11_000), reason()]).toEqual([[8888], 'ServicePending']);
  });

  test('that changes the type waits until maxWaitSeconds', async () => {
    const { all, portsAfter } = await edit(
      { spec: { ...OWN_BALANCER.spec, type: 'NodePort' } },
      { maxWaitSeconds: 100 },
    );
    const typeAfter = (ms: number) => portsAfter(ms).then(() => all()[0]?.spec?.type);
    expect([await typeAfter(95_000), await typeAfter(20_000)]).toEqual(['LoadBalancer', 'NodePort']);
  });
});
