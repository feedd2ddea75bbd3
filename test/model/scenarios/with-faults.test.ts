/** Reruns each scenario with random faults. No invariant may be violated, and the final state must be the same. */

import { expect, it } from 'vitest';
import { seeds } from '../../support/tier.ts';
import { SCENARIOS } from './all.ts';
import { InOrderRunner } from './run-in-order.ts';
import { FaultRunner } from './run-with-faults.ts';

const SEEDS = seeds(6);

it.each(SCENARIOS)('$name reaches the same final state with faults', (scenario) => {
  const { finalState } = new InOrderRunner(scenario).run();
  const failures = SEEDS.flatMap((seed) =>
    new FaultRunner(scenario, seed).run(finalState).map((error) => `seed ${seed}: ${error}`),
  );
  expect(failures).toEqual([]);
});
