import { Registry } from 'prom-client';
import { expect, test } from 'vitest';
import { CLAIM_END_REASONS } from '../../core/claims/end.ts';
import { FakeCluster } from '../../test/support/fixtures/fake-cluster.ts';
import { aWorkload } from '../../test/support/fixtures/pods.ts';
import { createClaimCounters } from './claim-counters.ts';
import type { MetricsMode } from './mode.ts';

const FLEET = aWorkload({ fleet: { maxPods: 9 } });

function createFixture(mode: MetricsMode) {
  const [cluster, registry] = [new FakeCluster(), new Registry()];
  const counters = createClaimCounters(registry, mode);
  counters.watchStores(cluster.stores);
  const scrape = async () => (await registry.metrics()).match(/(?<=^holdfast_fleet_).*/gm) ?? [];
  const countAll = () => {
    counters.countClaim(FLEET);
    counters.countEnd(FLEET, 'failed');
    counters.countEmptySeconds(FLEET, 2.5);
  };
  return { cluster, scrape, countAll };
}

test('a workload has every series at 0 once it is a fleet, and none after its deletion', async () => {
  const { cluster, scrape, countAll } = createFixture('full');
  cluster.put('gamedeployments', aWorkload());
  expect(await scrape()).toEqual([]);
  cluster.put('gamedeployments', FLEET);
  const labels = 'namespace="default",name="lobby"';
  expect(await scrape()).toEqual([
    `claims_total{${labels}} 0`,
    ...CLAIM_END_REASONS.map((reason) => `claim_ends_total{${labels},reason="${reason}"} 0`),
    `empty_seconds_total{${labels}} 0`,
  ]);
  countAll();
  cluster.put('gamedeployments', aWorkload());
  expect((await scrape()).filter((line) => !line.endsWith(' 0'))).toHaveLength(3);
  cluster.remove('gamedeployments', 'lobby');
  expect(await scrape()).toEqual([]);
});

test('the small mode names a fleet only for its empty time, and keeps the claims of deleted ones', async () => {
  const { cluster, scrape, countAll } = createFixture('small');
  cluster.put('gamedeployments', FLEET);
  countAll();
  const named = (await scrape()).filter((line) => line.includes('lobby'));
  expect(named).toEqual([expect.stringMatching(/^empty_seconds_total\{.*\} 2\.5$/)]);
  cluster.remove('gamedeployments', 'lobby');
  expect((await scrape()).filter((line) => !line.endsWith(' 0'))).toEqual([
    'claims_total 1',
    'claim_ends_total{reason="failed"} 1',
  ]);
});
