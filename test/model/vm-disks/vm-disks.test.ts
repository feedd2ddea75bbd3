import { expect, test } from 'vitest';
import { useTestClock } from '../../support/test-clock.ts';
import { seeds } from '../../support/tier.ts';
import { ACTIONS } from './actions.ts';
import { LOSSES } from './invariants.ts';
import { simulate } from './simulation.ts';

useTestClock('manual');

const SITUATIONS = [
  ...Object.keys(ACTIONS),
  ...Object.keys(LOSSES),
  ...['a disk moved', 'a drain reported an only copy', 'a disk was restored', 'a disk was restored elsewhere'],
  ...['a backup expired', 'a backup expired after a takeover'],
  ...['a restore in place succeeded', 'a restore in place met damage', 'a guest got its replaced disk back'],
];

/** The rarest situation needs this many runs, in any tier. */
const MIN_SEEDS = 16;
const SHOWN_LINES = 60;

/** `HOLDFAST_DISK_SEED=7` runs only that seed, and prints its whole trace. */
const REPLAYED = Number(process.env.HOLDFAST_DISK_SEED);
const SEEDS = REPLAYED ? [REPLAYED] : seeds(100, { atLeast: MIN_SEEDS });

test('the last copy of a disk goes only by choice, by expiry or with its node, and with an event', async () => {
  const counts = Object.fromEntries(SITUATIONS.map((situation) => [situation, 0]));
  for (const seed of SEEDS) {
    const { violations, trace, seen } = await simulate(seed);
    if (REPLAYED) process.stdout.write(`${trace.join('\n')}\n`);
    expect(violations, [`HOLDFAST_DISK_SEED=${seed}`, ...trace.slice(-SHOWN_LINES)].join('\n')).toEqual([]);
    for (const situation of seen) counts[situation] = (counts[situation] ?? 0) + 1;
  }
  if (!REPLAYED)
    expect(
      SITUATIONS.filter((situation) => counts[situation] === 0),
      JSON.stringify(counts),
    ).toEqual([]);
});

test('a seed always gives the same trace', async () => {
  expect((await simulate(1)).trace).toEqual((await simulate(1)).trace);
});
