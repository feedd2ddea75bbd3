import { afterAll, expect, test } from 'vitest';
import { useTestClock } from '../../../support/test-clock.ts';
import { describeSeed, freshSeeds, HAS_CHOSEN_SEEDS, IS_FULL } from '../../../support/tier.ts';
import { Random } from '../../random.ts';
import {
  drawGuard,
  type GuardDraw,
  listPossibleValues,
  listValues,
  NIGHTS,
  PULLS,
  REMOVALS_IN_OUTAGES,
  WORLDS,
} from './draw.ts';
import { guardExcuses } from './excuses.ts';
import { Run } from './run.ts';
import { startCluster } from './start.ts';

useTestClock('manual');

const SEEDS = freshSeeds(1_200, { atLeast: 20 });

afterAll(() => void process.stdout.write(`Excuses of guards:\n${guardExcuses.describeCounts()}\n`));

test('the manual states each excuse', () => expect(guardExcuses.listUndocumented()).toEqual([]));

async function expectPromises(seed: number, fixed: Partial<GuardDraw> = {}): Promise<void> {
  const random = new Random(seed);
  const cluster = startCluster({ ...drawGuard(seed, random), ...fixed }, random);
  await new Run(cluster).play();
  const { promises, draw, world } = cluster;
  if (promises.violations.length > 0)
    expect.fail(
      [`${describeSeed(seed)}: ${promises.violations.join('; ')}`, JSON.stringify(draw), ...world.trace].join('\n'),
    );
}

test.each(SEEDS)('a guard keeps its promises over a native controller (seed %i)', (seed) => expectPromises(seed));

test.each(REMOVALS_IN_OUTAGES)('and with the removal $removal in $faults', async (fixed) => {
  for (const seed of freshSeeds(20, { atLeast: 1 })) await expectPromises(seed, fixed);
});

test.each(NIGHTS)('and in a night with $night, $faults and maxWait $maxWait', async (fixed) => {
  for (const seed of freshSeeds(20, { atLeast: 1 })) await expectPromises(seed, fixed);
});

// `npm test` has each owner and each end once. Each case has other seeds, so that together they meet more faults.
test.each(WORLDS.filter((_, index) => IS_FULL || index % 5 === 0))(
  'and for a world on $volume under $owner whose save is $sigterm',
  async (fixed) => {
    const offset = HAS_CHOSEN_SEEDS ? 0 : 21 * WORLDS.indexOf(fixed);
    for (const seed of freshSeeds(20, { atLeast: 1 })) await expectPromises(seed + offset, fixed);
  },
);

test.each(PULLS.filter((pull) => IS_FULL || HAS_CHOSEN_SEEDS || pull === 'failed'))(
  'and for a world that stays on its node, with a %s pull',
  async (pull) => {
    const fixed = { owner: 'Recreate', replicas: 1, volume: 'hostPath', sigterm: 'slow', pull } as const;
    for (const seed of freshSeeds(20, { atLeast: 1 })) await expectPromises(seed, fixed);
  },
);

test('the seeds draw each feature and each fault', () => {
  const draws = SEEDS.map((seed) => drawGuard(seed, new Random(seed)));
  const drawn = [...draws, ...NIGHTS.map((night) => ({ ...draws[0]!, ...night }))].flatMap(listValues);
  expect(HAS_CHOSEN_SEEDS ? [] : listPossibleValues().filter((value) => !drawn.includes(value))).toEqual([]);
});
