import { expect, test } from 'vitest';
import { seeds } from '../../support/tier.ts';
import { EVENT_NAMES } from './events.ts';
import { Simulation } from './simulation.ts';

const SITUATIONS = [
  ...EVENT_NAMES,
  ...['another template', 'a revert', 'a route is applied again'].map((name) => `${name} in the hand-over`),
  ...['set-weights', 'set-selectors', 'update', 'write-status', 'send-reached'].map((type) => `a crash in ${type}`),
  ...['a reset is undone', 'send-interrupted', 'a weight follows lost pods'],
  ...['a write from a stale cache', 'a refused write'],
];

/** The rarest situation needs this many runs, in any tier. */
const MIN_SEEDS = 80;
const SHOWN_LINES = 25;

test('no invariant of traffic weights is violated, and the Deployment comes to rest', () => {
  const seen = new Set<string>();
  for (const seed of seeds(1_000, { atLeast: MIN_SEEDS })) {
    const simulation = new Simulation(seed);
    const violation = simulation.run();
    const [setup, ...lines] = simulation.log;
    expect(violation, [`seed ${seed}: ${setup}`, ...lines.slice(-SHOWN_LINES)].join('\n')).toBeUndefined();
    for (const situation of simulation.seen) seen.add(situation);
  }
  expect(SITUATIONS.filter((situation) => !seen.has(situation))).toEqual([]);
});
