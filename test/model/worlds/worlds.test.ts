import { expect, test } from 'vitest';
import { describeSeed, freshSeeds, HAS_CHOSEN_SEEDS, IS_FULL } from '../../support/tier.ts';
import { EVENTS, SHAPES } from './draw.ts';
import { Run } from './run.ts';

test('two servers never run on one world, and no workload waits without need', async () => {
  const failures: string[] = [];
  const seen = new Set<string>();
  for (const seed of freshSeeds(3_000, { atLeast: 80 })) {
    const run = await new Run(seed).play();
    if (run.violations.size > 0) failures.push(`${describeSeed(seed)}: ${[...run.violations].join('; ')}`);
    for (const each of run.seen) seen.add(each);
  }
  expect(failures.slice(0, 8), `${failures.length} seeds fail`).toEqual([]);
  if (HAS_CHOSEN_SEEDS || !IS_FULL) return;
  const all = Object.keys(SHAPES).flatMap((shape) => EVENTS.map((event) => `${shape} ${event}`));
  expect(all.filter((each) => !seen.has(each))).toEqual([]);
});
