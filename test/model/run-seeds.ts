/** Runs a simulation for each seed. */
import { DEPLOYMENT, type ModelKind } from './kinds.ts';
import { Simulation } from './simulation.ts';

const STEPS = 14;
/** Long enough for pods to be updated and for failed hooks to block other pods. */
const HOOKED_STEPS = 80;
const MAX_REPORTED = 3;

/** Returns a message for each of the first few seeds that violate an invariant or do not converge. */
export const findFailingSeeds = (seeds: readonly number[], kind: ModelKind = DEPLOYMENT): string[] =>
  collectFailures(seeds, (seed) => new Simulation(seed, kind).run(STEPS));

/** Like `findFailingSeeds`, but with longer simulations that start during a rollout. */
export const findFailingRolloutSeeds = (seeds: readonly number[], kind: ModelKind): string[] =>
  collectFailures(seeds, (seed) => new Simulation(seed, kind).startRollout().run(HOOKED_STEPS));

export function collectFailures(seeds: readonly number[], simulate: (seed: number) => string[]): string[] {
  const failures: string[] = [];
  for (const seed of seeds) {
    const violations = simulate(seed);
    if (violations.length > 0) failures.push(`seed ${seed}: ${violations.join('; ')}`);
    if (failures.length === MAX_REPORTED) break;
  }
  return failures;
}
