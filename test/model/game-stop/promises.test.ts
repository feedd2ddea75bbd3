import { afterAll, expect, it } from 'vitest';
import { listSeeds } from '../../support/sampling.ts';
import { freshSeeds, HAS_CHOSEN_SEEDS, IS_FULL } from '../../support/tier.ts';
import { Random } from '../random.ts';
import { type Draw, drawFor, isInScope, listPairs, listPossiblePairs, type Scope } from './draw.ts';
import { excuses } from './excuses.ts';
import { expectNoViolation } from './expect-run.ts';
import { Run } from './run.ts';

const SEEDS = 2_000;

afterAll(() => void process.stdout.write(`Excuses of the game model:\n${excuses.describeCounts()}\n`));

it('the manual states each excuse', () => expect(excuses.listUndocumented()).toEqual([]));

const PLAYERS: Scope = { players: ['all', 'named'] };
const CLAIMS: Scope = { kind: ['fleet'] };
const HOOKS: Scope = { preUpdate: ['timed', 'kick', 'deadline'] };
/** What has occurred in the tests so far. A run counts for each scope that it lies in. */
const played: Draw[] = [];

// Every run checks all promises. A scope only makes sure that each pair occurs where its promise applies.
it.each<[string, Scope, number]>([
  // The pairs of faults need the most runs, and here each of those serves all three scopes.
  ['the three promises hold together', { ...PLAYERS, ...CLAIMS, ...HOOKS }, 1],
  ['a player is not cut off', PLAYERS, SEEDS],
  ['a claim is not ended', CLAIMS, SEEDS],
  ["the user's hook has run", HOOKS, SEEDS],
])('%s, with any pair of features and faults', async (_, scope, seeds) => {
  const missing = new Set(HAS_CHOSEN_SEEDS ? [] : listPossiblePairs(scope));
  for (const pair of played.filter((draw) => isInScope(draw, scope)).flatMap(listPairs)) missing.delete(pair);
  const required = new Set(freshSeeds(seeds));
  for (const seed of new Set([...listSeeds(1, 3 * SEEDS), ...required])) {
    const addsPair = () => listPairs(drawFor(seed, new Random(seed), scope)).some((pair) => missing.has(pair));
    if (!required.has(seed) && (missing.size === 0 || !addsPair())) continue;
    const run = new Run(seed, scope);
    const occurred = await run.play();
    expectNoViolation(seed, run);
    if (occurred) played.push(occurred);
    for (const pair of occurred ? listPairs(occurred) : []) missing.delete(pair);
  }
  expect([...missing]).toEqual([]);
});

// The pairs above have few runs in which the SDK is valid.
it('games with the Agones SDK claim and retire their pods, and a pod goes after Shutdown', async () => {
  const seen = new Set<string>();
  for (const seed of freshSeeds(600, { atLeast: 24 })) {
    const run = new Run(seed, { kind: ['fleet'], strategy: ['RollingUpdate'], sdk: ['unhealthy', 'shutdown'] });
    await run.play();
    expectNoViolation(seed, run);
    for (const event of run.world.seen) if (!event.startsWith('a join')) seen.add(event);
  }
  if (HAS_CHOSEN_SEEDS) return;
  const retired = ['unhealthy, running', 'shutdown, running', 'shutdown, silent'];
  const events = retired.flatMap((how) => [`${how}, with players`, `${how}, without players`]);
  expect(seen).toEqual(new Set([...events, 'Allocate on a marked pod', 'Allocate on an unmarked pod']));
});

// The pairs above have few updates of configuration.
it('an update that crashes or is aborted between the writes of its files leaves no pod with them', async () => {
  const seen = new Set<string>();
  for (const seed of freshSeeds(600, { atLeast: 30 })) {
    const run = new Run(seed, { strategy: ['InplaceUpdate'], config: ['restart', 'reload'], crashes: [true] });
    await run.play();
    expectNoViolation(seed, run);
    for (const event of run.world.seen) if (/^(abort|crash) /.test(event)) seen.add(event);
  }
  if (HAS_CHOSEN_SEEDS || !IS_FULL) return;
  const steps = ['the record', 'a copy'];
  expect(seen).toEqual(new Set(steps.flatMap((step) => [`crash after ${step}`, `abort after ${step}`])));
});

// The pairs above have few joins that meet the hook of an expired claim.
it('no server stops while somebody who joined it plays', async () => {
  const seen = new Set<string>();
  for (const seed of freshSeeds(600, { atLeast: 16 })) {
    const run = new Run(seed, { kind: ['fleet'], joins: [true], claimSeconds: [10], claimsPerPod: [undefined] });
    await run.play();
    expectNoViolation(seed, run);
    for (const event of run.world.seen) if (event.startsWith('a join')) seen.add(event);
  }
  if (HAS_CHOSEN_SEEDS || !IS_FULL) return;
  const met = ['planner', 'drain'].flatMap((owner) => ['run', 'result'].map((what) => `${owner}'s ${what}`));
  expect(seen).toEqual(new Set(met.map((each) => `a join meets the ${each}`)));
});
