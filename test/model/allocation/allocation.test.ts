import { afterAll, expect, test } from 'vitest';
import { seeds } from '../../support/tier.ts';
import { excuses } from './excuses.ts';
import { Run } from './run.ts';

const WRITES = ['patch Pod', 'create Lease', 'patch Lease', 'delete Lease'];

const EXPECTED_EVENTS = [
  ...WRITES.flatMap((write) => [`${write}: late`, `${write}: unanswered`]),
  ...['patch Pod', 'patch Lease', 'delete Lease'].flatMap((write) => [`${write}: conflict`, `${write}: notFound`]),
  'create Lease: alreadyExists',
  ...['noRoom', 'otherData'].map((outcome) => `claim: ${outcome}`),
  ...['granted', 'aborted', 'unknown', 'unavailable'].flatMap((outcome) => [
    `claim: ${outcome}`,
    `release: ${outcome}`,
  ]),
  'a replica crashes between a Lease and its patch',
  'a release meets the claim of another ID',
  'a claim meets a closed pod',
  'a restart ends a claim',
  'claims share a patch',
  'a claim and a release share a patch',
];

/** Rare races need this many runs, in any tier, such as a retry that reserves the place that another call needs. */
const MIN_SEEDS = 100;

/** Returns the events that have occurred. */
async function playSeeds(all: readonly number[], afterFaults: (run: Run) => Promise<void>): Promise<Set<string>> {
  const events = new Set<string>();
  for (const seed of all) {
    const run = new Run(seed);
    await run.playWithFaults();
    await afterFaults(run);
    expect(run.checker.violations, `seed ${seed}`).toEqual([]);
    for (const event of run.checker.seen) events.add(event);
  }
  return events;
}

afterAll(() => void process.stdout.write(`Excuses of the allocation model:\n${excuses.describeCounts()}\n`));

test('the manual states each excuse', () => expect(excuses.listUndocumented()).toEqual([]));

test('no place is given twice and no ID gets two, and after the faults every retry succeeds', async () => {
  const events = await playSeeds(seeds(5_000, { atLeast: MIN_SEEDS }), async (run) => {
    await run.checkSweep();
    await run.retryAll();
  });
  expect(EXPECTED_EVENTS.filter((event) => !events.has(event))).toEqual([]);
});

test('50 callers at two replicas take the last places without a refusal', async () => {
  await playSeeds(seeds(500, { atLeast: 10 }), (run) => run.fillFleet(50, 2));
});

test('a burst at one replica fills the used pods first, and uses the fewest nodes', async () => {
  await playSeeds(seeds(500, { atLeast: 10 }), (run) => run.checkPacking());
});
