import { Registry } from 'prom-client';
import { expect, test } from 'vitest';
import { releaseAt } from '../../test/support/fixtures/release-views.ts';
import { exposeReleaseMetrics } from './metrics.ts';

test('reports the phase, a stall and the members of each stage, until the Release is deleted', async () => {
  const registry = new Registry();
  let releases = [releaseAt('MembersFailed', { stage: { updating: 2, failed: 1 } })];
  exposeReleaseMetrics(registry, 'full', { list: () => releases });
  /** The series that are not 0, without their common prefix and labels. */
  const scrape = async (): Promise<string[]> =>
    (await registry.metrics())
      .replaceAll('namespace="games",name="shards",', '')
      .match(/(?<=^holdfast_release_).*(?<! 0)$/gm) ?? [];
  expect(await scrape()).toEqual([
    'phase{phase="Halted",reason="MembersFailed"} 1',
    'stalled{reason="MembersFailed"} 1',
    'members{stage="test",state="updated"} 2',
    'members{stage="europe",state="waiting"} 4',
    'members{stage="europe",state="updating"} 2',
    'members{stage="europe",state="updated"} 3',
    'members{stage="europe",state="failed"} 1',
    'members{stage="asia",state="waiting"} 8',
  ]);
  releases = [];
  expect(await scrape()).toEqual([]);
});
