import { expect, test } from 'vitest';
import type { MoveAction } from '../../../core/workload/plan/types.ts';
import { freshSeeds, HAS_CHOSEN_SEEDS } from '../../support/tier.ts';
import { collectFailures } from '../run-seeds.ts';
import { GAME_EVENTS } from './games.ts';
import { runWithListedServers, runWithReservedStarts } from './reserved-runs.ts';
import { runBusyRollout, runSharedRollout, runWithFaults } from './runs.ts';

/** A new kind of move does not compile until it is listed here. A fleet cannot have `leaveServices`. */
const MOVES: Record<Exclude<MoveAction, 'leave-services'>, true> = {
  ...{ create: true, delete: true, 'close-gate': true, 'patch-images': true, 'patch-metadata': true, resize: true },
  ...{ 'open-gate': true, mark: true, unmark: true, 'end-hook': true, fence: true, adopt: true, release: true },
};

const EXPECTED_EVENTS = [
  ...Object.keys(MOVES).map((act) => `${act} meets a claim`),
  ...['mark', 'delete'].map((act) => `${act} meets a further claim`),
  ...['a restart', 'podsToDelete', 'claimSeconds'].flatMap((by) => [`${by} ends a claim`, `${by} ends several claims`]),
  ...['outdated', 'leaving', 'marked', 'making room', 'listed', 'expired'].map((why) => `a shared pod is ${why}`),
  ...['the leader completes a release', 'the fleet is full', 'a pod is created beside a reserved one'],
  'a whole pod is making room',
  ...GAME_EVENTS,
];

/** Rare races need this many runs, in any tier, such as a shared pod that waits for its post-update hook. */
const MIN_SEEDS = 400;

test('claims race with every kind of move, no invariant is violated, and the fleet converges', () => {
  const events = new Set<string>();
  const failures = collectFailures(freshSeeds(5_000, { atLeast: MIN_SEEDS }), (seed) => {
    const { violations, seen } = runWithFaults(seed);
    for (const event of seen) events.add(event);
    return violations;
  });
  expect(failures).toEqual([]);
  if (!HAS_CHOSEN_SEEDS) expect([...events].sort()).toEqual(EXPECTED_EVENTS.toSorted());
});

test.each([
  ['take any pod', false],
  ['avoid old pods', true],
])('a rollout completes while claimants keep coming and %s', (_, avoidsOldPods) => {
  expect(collectFailures(freshSeeds(200), (seed) => runBusyRollout(seed, avoidsOldPods))).toEqual([]);
});

test.each([
  ['always', runWithListedServers],
  ['while they start', runWithReservedStarts],
])('servers that are reserved %s cause no needless pod', (_, run) => {
  expect(collectFailures(freshSeeds(200), run)).toEqual([]);
});

test('old pods that are shared take no further match, and go after their last one', () => {
  expect(collectFailures(freshSeeds(200), runSharedRollout)).toEqual([]);
});
