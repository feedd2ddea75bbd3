import { afterAll, expect, test, vi } from 'vitest';
import { useTestClock } from '../../../support/test-clock.ts';
import { freshSeeds, HAS_CHOSEN_SEEDS, IS_FULL } from '../../../support/tier.ts';
import { Random } from '../../random.ts';
import { type Scope, WORLD_FEATURES } from '../draw.ts';
import { expectNoViolation } from '../expect-run.ts';
import { drawGuard, WORLDS } from '../guards/draw.ts';
import { Run as GuardRun } from '../guards/run.ts';
import { startCluster } from '../guards/start.ts';
import { Run } from '../run.ts';
import type { World } from '../world.ts';
import { recordExcuses } from './excuses.ts';
import { RecordKeeper } from './keeper.ts';
import { watchGuard } from './witnesses.ts';

useTestClock('manual');

afterAll(() => void process.stdout.write(`Excuses of records:\n${recordExcuses.describeCounts()}\n`));

test('the manual states each excuse', () => expect(recordExcuses.listUndocumented()).toEqual([]));

const seen = new Set<string>();

function expectKept(seed: number, world: World, violations: string[]): void {
  for (const event of world.seen) seen.add(event);
  expectNoViolation(seed, { world, violations });
}

const SCOPES: Record<string, Scope> = { 'a game workload': {}, 'a world': WORLD_FEATURES };

for (const [name, scope] of Object.entries(SCOPES))
  test.each(freshSeeds(200))(`each stop of ${name} has one true record (seed %i)`, async (seed) => {
    const run = new Run(seed, scope, { hasRecords: true });
    run.onStep = () => vi.advanceTimersByTimeAsync(2_000);
    await run.play();
    expectKept(seed, run.world, [...run.violations, ...(await run.world.records!.finish())]);
  });

test.each(freshSeeds(100))('each stop of a guarded server has one true record (seed %i)', async (seed) => {
  const random = new Random(seed);
  const cluster = startCluster({ ...drawGuard(seed, random), ...(seed % 3 === 0 && random.pick(WORLDS)) }, random);
  const records = new RecordKeeper(cluster.world, watchGuard(cluster));
  cluster.world.records = records;
  await new GuardRun(cluster).play();
  cluster.holdfast.stop();
  expectKept(seed, cluster.world, [...cluster.promises.violations, ...(await records.finish())]);
});

test('the seeds reach each way of a record', () => {
  const origins = ['plan', 'plan in place', 'review', 'no review'].map((origin) => `a record of ${origin}`);
  const events = [...origins, 'a record meets an outage', 'a second run is refused', 'a clean end', 'a verified name'];
  // Only the full tier plays enough seeds to reach them all.
  if (IS_FULL && !HAS_CHOSEN_SEEDS) expect(events.filter((event) => !seen.has(event))).toEqual([]);
  else expect(seen.size).toBeGreaterThan(0);
});
