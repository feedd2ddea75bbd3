import { expect, test } from 'vitest';
import type { MoveAction } from '../../../core/workload/plan/types.ts';
import { seeds } from '../../support/tier.ts';
import { collectFailures } from '../run-seeds.ts';
import { runBusyRollout, runWithFaults } from './runs.ts';

/** A new kind of move does not compile until it is listed here. A fleet cannot have `leaveServices`. */
const MOVES: Record<Exclude<MoveAction, 'leave-services'>, true> = {
  ...{ create: true, delete: true, 'close-gate': true, 'patch-images': true, 'patch-metadata': true, resize: true },
  ...{ 'open-gate': true, mark: true, unmark: true, 'end-hook': true, fence: true, adopt: true, release: true },
};

const EXPECTED_EVENTS = [
  ...Object.keys(MOVES).map((act) => `${act} meets a claim`),
  ...['a restart ends a claim', 'podsToDelete ends a claim', 'claimSeconds ends a claim', 'the fleet is full'],
];

/** The rarest race needs this many runs, in any tier. */
const MIN_SEEDS = 400;

test('claims race with every kind of move, no invariant is violated, and the fleet converges', () => {
  const events = new Set<string>();
  const failures = collectFailures(seeds(5_000, { atLeast: MIN_SEEDS }), (seed) => {
    const { violations, seen } = runWithFaults(seed);
    for (const event of seen) events.add(event);
    return violations;
  });
  expect(failures).toEqual([]);
  expect([...events].sort()).toEqual(EXPECTED_EVENTS.toSorted());
});

test.each([
  ['take any pod', false],
  ['avoid old pods', true],
])('a rollout completes while claimants keep coming and %s', (_, avoidsOldPods) => {
  expect(collectFailures(seeds(200), (seed) => runBusyRollout(seed, avoidsOldPods))).toEqual([]);
});
