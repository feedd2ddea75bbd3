import { expect, test } from 'vitest';
import { isFree } from '../../core/claims/claim.ts';
import { seedCount } from '../support/tier.ts';
import { createFleet } from './fleet/runs.ts';
import { DEPLOYMENT, HOOKED_DEPLOYMENT, HOOKED_STATEFUL_SET, STATEFUL_SET } from './kinds.ts';
import { Random } from './random.ts';
import { sampledPlans } from './sample-check.ts';
import { Simulation } from './simulation.ts';

const SCALE = 5;
const SEEDS = seedCount(300);

/** `SampleCheck` throws at the first plan that differs. Returns the number of plans that it has compared. */
function countSampledPlans(run: (seed: number) => string[]): number {
  const before = sampledPlans.count;
  for (let seed = 1; seed <= SEEDS; seed += 1) expect(run(seed), `seed ${seed}`).toEqual([]);
  return sampledPlans.count - before;
}

function runQuietly(simulation: Simulation, seed: number, steps: number, onStep = (_random: Random) => {}): void {
  const random = new Random(seed);
  for (let step = 0; step < steps; step += 1) {
    simulation.stepWithoutFaults(random, true);
    onStep(random);
  }
}

test.each(Object.entries({ DEPLOYMENT, STATEFUL_SET, HOOKED_DEPLOYMENT, HOOKED_STATEFUL_SET }))(
  'a routine plan of a sample equals the plan of all pods: %s',
  (_, kind) => {
    const count = countSampledPlans((seed) => {
      const simulation = new Simulation(seed, { ...kind, scale: SCALE });
      runQuietly(simulation, seed, 30);
      simulation.startRollout();
      for (let step = 0; step < 100; step += 1) simulation.stepWithFaults();
      runQuietly(simulation, seed, 60);
      return simulation.checker.violations;
    });
    expect(count).toBeGreaterThan(10 * SEEDS);
  },
);

test('so does that of a fleet whose matches start and end', () => {
  const count = countSampledPlans((seed) => {
    const { simulation, fleet } = createFleet(seed, SCALE);
    runQuietly(simulation, seed, 60, (random) => {
      const free = random.pick([...simulation.api.pods.values()].filter(isFree));
      if (free !== undefined && random.chance(0.4)) fleet.players.claim(free);
    });
    for (let step = 0; step < 100; step += 1) simulation.stepWithFaults();
    return simulation.checker.violations;
  });
  expect(count).toBeGreaterThan(5 * SEEDS);
});
