import { afterAll, expect, test } from 'vitest';
import { describeSeed, freshSeeds, HAS_CHOSEN_SEEDS, IS_FULL, seeds } from '../../../support/tier.ts';
import { excuses } from './excuses.ts';
import { JoinRun } from './run.ts';

const EXPECTED_EVENTS = [
  ...['late', 'unanswered', 'conflict'].flatMap((fault) => [`patch Pod: ${fault}`, `sidecar patch: ${fault}`]),
  ...['granted', 'noRoom', 'aborted', 'unknown'].map((outcome) => `allocate: ${outcome}`),
  'a replica crashes between a Lease and its patch',
  'joins share a patch',
  'a claim and a join share a patch',
  "a game's own claim is joined",
  'the last seat is given',
  'the game loses the last seat',
  'the game gets no seat without the API server',
  'the game sees a join that another has followed',
  'a join that has lost ends the epoch',
  'an unlock admits a join',
  'a world is joined',
  'a world of an aborted version is joined',
  ...['fit', 'leaving or outdated', 'not Ready', 'full'].map((state) => `a world is ${state}`),
  ...['leaving or outdated', 'not Ready', 'too much metadata', 'an aborted version'].map(
    (state) => `passed over: ${state}`,
  ),
  'the Lease of a world ends',
  'Ready ends a whole claim',
  'Ready ends a counted claim',
  'Ready meets a join that the game has not seen',
];

afterAll(() => void process.stdout.write(`Excuses of the model of joins:\n${excuses.describeCounts()}\n`));

test('the manual states each excuse', () => expect(excuses.listUndocumented()).toEqual([]));

test('no seat is given twice, each change counts once, and a server stays claimed while somebody plays', async () => {
  const events = new Set<string>();
  for (const seed of freshSeeds(3_000, { atLeast: 40 })) {
    const run = new JoinRun(seed);
    await run.playWithFaults();
    await run.retryLatest();
    await run.checkChoices();
    expect(run.checker.violations, describeSeed(seed)).toEqual([]);
    for (const event of run.checker.seen) events.add(event);
  }
  if (IS_FULL && !HAS_CHOSEN_SEEDS) expect(EXPECTED_EVENTS.filter((event) => !events.has(event))).toEqual([]);
});

test('100 callers at two replicas take every seat of a server whose game keeps writing', async () => {
  for (const seed of seeds(20)) {
    const run = new JoinRun(seed);
    await run.fillServer(100, 2);
    await run.checkQuiet();
    expect(run.checker.violations, `seed ${seed}`).toEqual([]);
  }
});

if (IS_FULL)
  test('more joins at once than a server lists each count once, also if retried, and its claim outlasts the releases', async () => {
    const run = new JoinRun(1);
    await run.fillServer(330, 1);
    await run.retryAll();
    await run.releaseAll();
    expect(run.checker.violations).toEqual([]);
  });
