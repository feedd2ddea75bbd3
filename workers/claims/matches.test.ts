import { Registry } from 'prom-client';
import { expect, onTestFinished, test, vi } from 'vitest';
import { findUnusedShare, readTally } from '../../core/claims/tally.ts';
import { controllerReferenceTo } from '../../core/util/ownership.ts';
import { FIRST_MATCH_ANNOTATION, JOINS_ANNOTATION, SHARE_ANNOTATION } from '../../crds/api.ts';
import { aFreePod } from '../../test/support/fixtures/claims.ts';
import { claim, enter, MatchFixture, type PodChange } from '../../test/support/fixtures/matches.ts';
import { NOW } from '../../test/support/fixtures/pods.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import { createLog } from '../log.ts';
import { createMatchCounters } from '../metrics/match-counters.ts';
import { countMatches } from './matches.ts';

useTestClock('manual');

const holders =
  (ids: string): PodChange =>
  ({ metadata }) =>
    Object.assign(metadata.annotations!, { [JOINS_ANNOTATION]: ids });

/** The fixture's pod is a canary with this share. */
function createFixture(share: string) {
  vi.setSystemTime(NOW);
  const [match, registry] = [new MatchFixture(), new Registry()];
  const { cluster, workload } = match;
  const ownerReferences = [controllerReferenceTo(workload)];
  const counters = createMatchCounters(registry, 'full');
  counters.watchStores(cluster.stores);
  const setShare = (canaryShare: string) => {
    const status = { currentRevision: 'r1', updateRevision: 'r2', fleet: { free: 1, claimed: 0, canaryShare } };
    cluster.put('gamedeployments', { ...workload, status });
  };
  cluster.put('controllerrevisions', { metadata: { namespace: 'default', name: 'r2', ownerReferences }, revision: 2 });
  setShare(share);
  match.write(({ metadata }) => Object.assign(metadata.annotations!, { [SHARE_ANNOTATION]: share }));
  const lead = () => {
    const stop = countMatches({ ...match.ports, client: cluster, log: createLog('silent', {}) }, counters);
    onTestFinished(stop);
    return stop;
  };
  return {
    ...{ match, cluster, setShare, lead, ownerReferences },
    scrape: async () => (await registry.metrics()).match(/(?<=^holdfast_fleet_)\w+(?<!bucket)\{.*/gm) ?? [],
    async readStored(wanted = share) {
      await vi.advanceTimersByTimeAsync(10_000);
      return readTally(cluster.stores.controllerRevisions.get({ namespace: 'default', name: 'r2' }), wanted);
    },
  };
}

test('claims and joins are counted and timed, until their revision is deleted', async () => {
  const { match, cluster, lead, scrape, readStored } = createFixture('100%');
  lead();
  match.write(claim('a'));
  match.write(holders('a b c'));
  await vi.advanceTimersByTimeAsync(20_000);
  match.write(holders('a c'));
  expect((await readStored())?.revisions).toEqual({ r2: { started: 3, ended: 1, seconds: 20 } });
  match.write(enter('Succeeded'));
  const labels = '{namespace="default",name="lobby",revision="r2"}';
  expect(await scrape()).toEqual([
    `matches_total${labels} 3`,
    `canary_overflows_total${labels} 0`,
    `match_duration_seconds_sum${labels} 80`,
    `match_duration_seconds_count${labels} 3`,
  ]);
  cluster.remove('controllerrevisions', 'r2');
  expect(await scrape()).toEqual([]);
});

test('a match beyond the share is an overflow only while no stable server is free', async () => {
  const { match, cluster, lead, readStored, ownerReferences } = createFixture('0%');
  lead();
  match.write(claim('a'));
  const stable = aFreePod('r1').build();
  cluster.put('pods', { ...stable, metadata: { ...stable.metadata, ownerReferences } });
  match.write(holders('a b'));
  expect(await readStored()).toMatchObject({ overflows: 1, revisions: { r2: { started: 2 } } });
});

test('a new leader goes on with the tally, and a new share starts another', async () => {
  const { match, lead, setShare, readStored } = createFixture('10%');
  const stop = lead();
  match.write(claim('a'));
  await readStored();
  stop();
  lead();
  match.write(holders('a b'));
  expect((await readStored())?.revisions.r2?.started).toBe(2);
  setShare('50%');
  expect((await readStored('50%'))?.revisions).toEqual({});
});

test("a canary's first match is stored at once", async () => {
  const { match, cluster, lead, setShare, readStored } = createFixture('0%');
  const readUnused = () =>
    findUnusedShare(cluster.stores.controllerRevisions.get({ namespace: 'default', name: 'r2' })!);
  lead();
  setShare('10%');
  await readStored();
  expect(readUnused()).toBe('10%');
  match.write(({ metadata }) => Object.assign(metadata.annotations!, { [FIRST_MATCH_ANNOTATION]: 'true' }));
  match.write(claim('a'));
  await vi.advanceTimersByTimeAsync(100);
  expect(readUnused()).toBeUndefined();
});
