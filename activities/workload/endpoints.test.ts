import { expect, test } from 'vitest';
import type { Pod } from '../../crds/kubernetes.ts';
import { ObjectStore } from '../../kubernetes/store.ts';
import { Endpoints, type ReadyPods, SLICE_INDEXES, trimSlice } from './endpoints.ts';

const POD = { metadata: { name: 'a', namespace: 'games', uid: 'uid-a', resourceVersion: '1' } } as Pod;

function setUp() {
  const slices = new ObjectStore<ReadyPods>({ indexes: SLICE_INDEXES });
  const pods = new ObjectStore<Pod>();
  const clock = { nowMs: 1_000 };
  const endpoints = new Endpoints(slices, pods, () => clock.nowMs);
  let version = 1;
  const write = (name: string, service: string, ready?: boolean, type: 'MODIFIED' | 'DELETED' = 'MODIFIED') => {
    const labels = { 'kubernetes.io/service-name': service };
    const metadata = { name, namespace: 'games', uid: name, resourceVersion: String(++version), labels };
    const endpoints = [{ conditions: { ready }, targetRef: { name: 'a', uid: 'uid-a' } }];
    slices.apply(type, trimSlice({ metadata, endpoints }));
  };
  pods.replace([POD], '1');
  slices.replace([], '1');
  slices.health.markConnected();
  slices.health.recordContact();
  return { slices, clock, write, find: (...services: string[]) => endpoints.findDeparture(POD, services) };
}

test('a pod has left once the last slice of its Services has dropped it', () => {
  const { clock, write, find } = setUp();
  write('web-v4', 'web', true);
  write('web-v6', 'web');
  write('web-v4', 'web', false);
  expect(find('web')?.atMs).toBe(Number.POSITIVE_INFINITY);

  clock.nowMs = 1_850;
  write('web-v6', 'web', true, 'DELETED');
  expect(find('web')).toEqual({ atMs: 1_850, isSeen: true });
});

test('a Service that was not asked about does not keep the pod', () => {
  const { write, find } = setUp();
  write('peers-1', 'peers', true);
  write('web-1', 'web', true);
  write('web-1', 'web', false);
  expect(find('web')).toEqual({ atMs: 1_000, isSeen: true });
});

test('a pod that the first list lacks may have left just before it', () => {
  const { write, find } = setUp();
  write('web-1', 'web', false);
  expect(find('web')).toEqual({ atMs: 1_000, isSeen: false });
});

test('a cache without a watch gives no answer', () => {
  const { slices, write, find } = setUp();
  write('web-1', 'web', false);
  slices.health.markDisconnected();
  expect(find('web')).toBeUndefined();
});
