import { Registry } from 'prom-client';
import { expect, test } from 'vitest';
import { podIndexes, type Stores } from '../../activities/ports.ts';
import {
  CLAIM_LABEL,
  LEAVING_LABEL,
  OPEN_LABEL,
  OUTDATED_LABEL,
  SHARED_CLAIM,
  SHARED_CLAIM_PREFIX,
  VALUES_ANNOTATION,
} from '../../crds/api.ts';
import type { GameDeployment } from '../../crds/game-deployment.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { ObjectStore } from '../../kubernetes/store.ts';
import { aFleetPod } from '../../test/support/fixtures/fleet-pods.ts';
import { aWorkload } from '../../test/support/fixtures/pods.ts';
import { exposeClaims } from './claims.ts';

const FLEET = { ...aWorkload({ fleet: { maxPods: 9 } }), status: { updateRevision: 'r2' } };

async function scrape(workload: GameDeployment, pods: Pod[], metric = 'holdfast_fleet_pods'): Promise<string[]> {
  const stores = { gameDeployments: new ObjectStore(), pods: new ObjectStore<Pod>({ ...podIndexes }) };
  stores.gameDeployments.apply('ADDED', structuredClone(workload));
  for (const pod of pods) stores.pods.apply('ADDED', pod);
  const registry = new Registry();
  exposeClaims(registry, stores as unknown as Stores);
  const { values } = await registry.getSingleMetric(metric)!.get();
  return values.map(({ labels, value }) => `${Object.values(labels).join(' ')} ${value}`).sort();
}

test('counts the pods that can be claimed and the live claims, by revision', async () => {
  const pods = [
    ...[aFleetPod('r1', 'claimed'), aFleetPod('r1', 'claimed').phase('Succeeded')],
    ...[aFleetPod('r2', 'free'), aFleetPod('r2', 'free').notReady(), aFleetPod('r2', 'retired')],
  ].map((each) => each.build());
  expect(await scrape(FLEET, pods)).toEqual([
    'default lobby r1 claimed 1',
    'default lobby r1 free 0',
    'default lobby r2 claimed 0',
    'default lobby r2 free 1',
  ]);
});

test('reports 0 for a fleet without pods, and nothing for another workload', async () => {
  expect(await scrape(FLEET, [])).toEqual(['default lobby r2 claimed 0', 'default lobby r2 free 0']);
  expect(await scrape(aWorkload(), [])).toEqual([]);
});

test('sums the declared keys, and calls room available only where an allocation can take it', async () => {
  const using = (state: 'free' | 'claimed' | 'retired', count: number, labels = {}) =>
    aFleetPod('r1', state)
      .annotated({
        [VALUES_ANNOTATION]: JSON.stringify({
          counters: { rooms: { count, capacity: 8 }, undeclared: { count, capacity: 8 } },
          lists: { rooms: { capacity: 3, values: ['ann'] } },
        }),
      })
      .with(({ metadata }) => Object.assign(metadata.labels!, labels));
  const shared = { [CLAIM_LABEL]: SHARED_CLAIM, [`${SHARED_CLAIM_PREFIX}match`]: '' };
  const pods = [
    ...[using('free', 0), using('free', 0).notReady(), using('retired', 1), aFleetPod('r0', 'free')],
    ...[
      using('claimed', 7),
      using('claimed', 1).phase('Succeeded'),
      using('claimed', 6, { ...shared, [OPEN_LABEL]: '2' }),
    ],
    ...[using('claimed', 1, { ...shared, [OPEN_LABEL]: '1' }), using('claimed', 1, shared)],
    ...[using('claimed', 1, { [OUTDATED_LABEL]: 'true' }), using('claimed', 1, { [LEAVING_LABEL]: 'true' })],
  ].map((each) => each.build());
  const fleet = aWorkload({ fleet: { maxPods: 9, counters: { rooms: {} }, lists: { rooms: {} } } });
  const lines = await scrape(fleet, pods, 'holdfast_fleet_values');
  expect(lines.map((line) => line.replace('default lobby ', ''))).toEqual([
    ...['available 3', 'capacity 48', 'count 17'].map((sum) => `counter rooms claimed ${sum}`),
    ...['available 8', 'capacity 8', 'count 0'].map((sum) => `counter rooms free ${sum}`),
    ...['available 4', 'capacity 18', 'count 6'].map((sum) => `list rooms claimed ${sum}`),
    ...['available 2', 'capacity 3', 'count 1'].map((sum) => `list rooms free ${sum}`),
  ]);
  expect(await scrape(fleet, [], 'holdfast_fleet_values')).toContain('default lobby list rooms claimed available 0');
  expect(await scrape(FLEET, pods, 'holdfast_fleet_values')).toEqual([]);
});
