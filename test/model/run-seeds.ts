/** Runs simulations over a range of seeds. The ranges are split across test files. */
import { DEPLOYMENT, type ModelKind } from './kinds.ts';
import { Simulation } from './simulation.ts';

export const SIMULATION_COUNT = 100_000;
const STEPS = 14;
/** Long enough for pods to be updated and for failed hooks to block other pods. */
const HOOKED_STEPS = 80;
const MAX_REPORTED = 3;

/** Returns a message for each of the first few seeds in [from, to) that violate an invariant or do not converge. */
export const findFailingSeeds = (from: number, to: number, kind: ModelKind = DEPLOYMENT): string[] =>
  collectFailures(from, to, (seed) => new Simulation(seed, kind).run(STEPS));

/** Like `findFailingSeeds`, but with longer simulations that start during a rollout. */
export const findFailingRolloutSeeds = (from: number, to: number, kind: ModelKind): string[] =>
  collectFailures(from, to, (seed) => new Simulation(seed, kind).startRollout().run(HOOKED_STEPS));

function collectFailures(from: number, to: number, simulate: (seed: number) => string[]): string[] {
  const failures: string[] = [];
  for (let seed = from; seed < to && failures.length < MAX_REPORTED; seed += 1) {
    const violations = simulate(seed);
    if (violations.length > 0) failures.push(`seed ${seed}: ${violations.join('; ')}`);
  }
  return failures;
}
