/** The runs with worlds. Each checks all promises of the model, and those of volume-promises.ts. */
import { expect, it } from 'vitest';
import { listSeeds } from '../../support/sampling.ts';
import { freshSeeds, HAS_CHOSEN_SEEDS, IS_FULL, IS_UNSAMPLED } from '../../support/tier.ts';
import { Random } from '../random.ts';
import { drawFor, listPossibleWorldPairs, listWorldPairs, WORLD_FEATURES } from './draw.ts';
import { expectNoViolation } from './expect-run.ts';
import { Run } from './run.ts';
import { VOLUME_EVENTS } from './volume-events.ts';

const SEEDS = 600;
/** Of so many seeds, the one that adds the most pairs is played. That takes half as many runs as the first that adds any. */
const CHOICE = 60;
/** `npm test` has time for most of the pairs. The other tiers demand all. */
const ROUNDS = IS_FULL ? 500 : 16;

it('a world never goes back, runs twice or loses a save without a halt, with any pair of features and faults', async () => {
  const missing = new Set(HAS_CHOSEN_SEEDS ? [] : listPossibleWorldPairs());
  const seen = new Set<string>();
  const play = async (seed: number): Promise<void> => {
    const run = new Run(seed, WORLD_FEATURES);
    const occurred = await run.play();
    expectNoViolation(seed, run);
    for (const pair of occurred ? listWorldPairs(occurred) : []) missing.delete(pair);
    for (const event of run.world.seen) seen.add(event);
  };
  const countNew = (seed: number): number =>
    listWorldPairs(drawFor(seed, new Random(seed), WORLD_FEATURES)).filter((pair) => missing.has(pair)).length;
  for (const seed of freshSeeds(SEEDS)) await play(seed);
  for (let first = SEEDS + 1; missing.size > 0 && first <= SEEDS + ROUNDS * CHOICE; first += CHOICE) {
    const counts = listSeeds(first, CHOICE).map(countNew);
    if (counts.some(Boolean)) await play(first + counts.indexOf(Math.max(...counts)));
  }
  if (IS_FULL) expect([...missing]).toEqual([]);
  if (HAS_CHOSEN_SEEDS) return;
  const events = WORLD_FEATURES.volume.flatMap((volume) => VOLUME_EVENTS.map((event) => `${volume} ${event}`));
  const outcomes = ['a halt', 'an automatic abort', 'a pause for an abort'];
  expect([...outcomes, ...(IS_UNSAMPLED ? events : [])].filter((each) => !seen.has(each))).toEqual([]);
});

it("another namespace's copies of all objects change no request", async () => {
  const scope = { ...WORLD_FEATURES, takeovers: [true] };
  for (const seed of freshSeeds(60, { atLeast: 2 })) {
    const [alone, beside] = [new Run(seed, scope), new Run(seed, scope, { hasOtherTeam: true })];
    await alone.play();
    await beside.play();
    expectNoViolation(seed, beside);
    expect(beside.requests, `seed ${seed}`).toEqual(alone.requests);
  }
});
