import { expect, test } from 'vitest';
import { listProxiedServices } from '../../core/pods/in-place/gate-need.ts';
import type { Service } from '../../crds/gateway.ts';
import { ObjectStore } from '../../kubernetes/store.ts';
import type { ReaderStores } from '../ports.ts';
import { createReaderLister, trackFormerServices } from './ready-readers.ts';

const web = (app: string, resourceVersion: string): Service => ({
  metadata: { name: 'web', namespace: 'games', uid: 'web', resourceVersion },
  spec: { selector: { app } },
});

test('a pod that a Service has just dropped is still drained from it, in that namespace', () => {
  let nowMs = 0;
  const [services, budgets] = [new ObjectStore<Service>(), new ObjectStore()];
  const listFormerServices = trackFormerServices(services, () => nowMs);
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

  nowMs = 10_000;
  expect(findServices('games')).toEqual([]);
});
