/** Reruns each scenario with random faults. No invariant may be violated, and the final state must be the same. */
import { expect, it } from 'vitest';
import { STORIES } from './all.ts';
import { GoldenPlay } from './run-in-order.ts';
import { StormPlay } from './run-with-faults.ts';

const SEEDS = [1, 2, 3, 4, 5, 6];

it.each(STORIES)('$name reaches the same final state with faults', (scenario) => {
  const { ending: finalState } = new GoldenPlay(scenario).run();
  const failures = SEEDS.flatMap((seed) =>
    new StormPlay(scenario, seed).run(finalState).map((error) => `seed ${seed}: ${error}`),
  );
  expect(failures).toEqual([]);
});
