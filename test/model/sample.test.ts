import { expect, test } from 'vitest';
import { isFree } from '../../core/claims/claim.ts';
import { seeds } from '../support/tier.ts';
import type { ModelWorkload } from './desired-state.ts';
import { createFleet } from './fleet/runs.ts';
import {
  DEPLOYMENT,
  DRAINED_DEPLOYMENT,
  DRAINED_STATEFUL_SET,
  HOOKED_DEPLOYMENT,
  HOOKED_STATEFUL_SET,
  type ModelKind,
  STATEFUL_SET,
} from './kinds.ts';
import { Random } from './random.ts';
import { sampledPlans } from './sample-check.ts';
import { Simulation } from './simulation.ts';

const SCALE = 5;
const SEEDS = seeds(300, { atLeast: 4 });

/** `SampleCheck` throws at the first plan that differs. Returns the numbers of plans that it has compared. */
function countSampledPlans(run: (seed: number) => string[]): typeof sampledPlans {
  Object.assign(sampledPlans, { all: 0, update: 0, scaleIn: 0 });
  for (const seed of SEEDS) expect(run(seed), `seed ${seed}`).toEqual([]);
  return { ...sampledPlans };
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
    expect(count.all).toBeGreaterThan(10 * SEEDS.length);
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
  expect(count.all).toBeGreaterThan(5 * SEEDS.length);
});

test('so does that of a fleet that rolls out while its matches start and end', () => {
  const count = countSampledPlans((seed) => {
    const { simulation, fleet } = createFleet(seed, SCALE);
    const claimSome = (random: Random): void => {
      const free = random.pick([...simulation.api.pods.values()].filter(isFree));
      if (free !== undefined && random.chance(0.4)) fleet.players.claim(free);
    };
    fleet.setSpec({ replicas: 30, fleet: { ...fleet.spec.fleet, maxPods: 120 - (seed % 60) }, scaleStrategy: {} });
    runQuietly(simulation, seed, 40, claimSome);
    fleet.allowFinalRevision();
    runQuietly(simulation, seed, 40, claimSome);
    for (let step = 0; step < 40; step += 1) simulation.stepWithFaults();
    return simulation.checker.violations;
  });
  expect(count.update).toBeGreaterThan(5 * SEEDS.length);
});

test.each(Object.entries({ STATEFUL_SET, DRAINED_DEPLOYMENT, DRAINED_STATEFUL_SET }))(
  'so does that of a scale-in: %s',
  (_, kind) => {
    const count = countSampledPlans((seed) => {
      let workload!: ModelWorkload;
      const createWorkload: ModelKind['createWorkload'] = (env) => (workload = kind.createWorkload(env));
      const simulation = new Simulation(seed, { ...kind, createWorkload, scale: SCALE });
      workload.scaleTo(24);
      runQuietly(simulation, seed, 50);
      workload.scaleTo(18);
      runQuietly(simulation, seed, 20);
      workload.scaleTo(6 + (seed % 10));
      for (let step = 0; step < 40; step += 1) simulation.stepWithFaults();
      return simulation.checker.violations;
    });
    expect(count.scaleIn).toBeGreaterThan(SEEDS.length);
  },
);
