import { expect, test } from 'vitest';
import { listProxiedServices } from '../../core/pods/in-place/gate-need.ts';
import type { Service } from '../../crds/gateway.ts';
import type { Node } from '../../crds/kubernetes.ts';
import { ObjectStore } from '../../kubernetes/store.ts';
import type { ReaderStores } from '../ports.ts';
import { createReaderLister, trackFormerServices, trackProxyLag } from './ready-readers.ts';

const web = (app: string, resourceVersion: string): Service => ({
  metadata: { name: 'web', namespace: 'games', uid: 'web', resourceVersion },
  spec: { selector: { app } },
});

test.each([2_000, 11_000])(
  'a pod that a Service has just dropped is still drained from it, in that namespace (%i ms)',
  (lagMs) => {
    let nowMs = 0;
    const [services, budgets] = [new ObjectStore<Service>(), new ObjectStore()];
    const listFormerServices = trackFormerServices(
      services,
      () => nowMs,
      () => lagMs,
    );
    const stores = { services, budgets, listFormerServices } as unknown as ReaderStores;
    for (const store of [services, budgets]) {
      store.replace([], '1');
      store.health.markConnected();
      store.health.recordContact();
    }
    const findServices = (namespace: string) =>
      listProxiedServices({ app: 'blue' }, createReaderLister(stores, namespace)());

    services.apply('ADDED', web('blue', '2'));
    services.apply('MODIFIED', web('blue', '3'));
    services.apply('MODIFIED', web('green', '4'));
    expect(findServices('games')).toEqual(['web']);
    expect(findServices('other')).toEqual([]);

    nowMs = lagMs + 1_000;
    expect(findServices('games')).toEqual(['web']);
    nowMs = lagMs + 8_000;
    expect(findServices('games')).toEqual([]);
  },
);

test('the slowest node sets the lag for as long as it exists, unless the administrator has', () => {
  const nodes = new ObjectStore<Node>();
  const [followed, set] = [trackProxyLag(nodes, 0), trackProxyLag(nodes, 1)];
  const node = (name: string, kubeletVersion: string): Node => ({
    metadata: { name, uid: name, resourceVersion: '2' },
    status: { nodeInfo: { kubeletVersion } },
  });
  expect(followed()).toBe(2_000);
  nodes.replace([node('a', 'v1.34.1'), node('b', 'v1.34.1-gke.100')], '2');
  expect([followed(), set()]).toEqual([11_000, 2_000]);
  nodes.replace([node('a', 'v1.34.1')], '3');
  expect(followed()).toBe(2_000);
});
