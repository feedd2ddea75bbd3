import { expect, it } from 'vitest';
import { seeds } from '../../support/tier.ts';
import { Random } from '../random.ts';
import { drawFor, listPairs, listPossiblePairs, type Scope } from './draw.ts';
import { Run } from './run.ts';

const SEEDS = 2_000;

// Every run checks all promises. A scope only makes sure that each pair occurs where its promise applies.
it.each<[string, Scope]>([
  ['a player is not cut off', { players: ['all', 'named'] }],
  ['a claim is not ended', { kind: ['fleet'] }],
  ["the user's hook has run", { preUpdate: ['timed', 'kick', 'deadline'] }],
])('%s, with any pair of features and faults', async (_, scope) => {
  const missing = new Set(listPossiblePairs(scope));
  const required = new Set(seeds(SEEDS));
  for (let seed = 1; seed <= SEEDS; seed += 1) {
    const addsPair = () => listPairs(drawFor(seed, new Random(seed), scope)).some((pair) => missing.has(pair));
    if (!required.has(seed) && (missing.size === 0 || !addsPair())) continue;
    const run = new Run(seed, scope);
    const occurred = await run.play();
    const { draw, trace } = run.world;
    if (run.violations.length > 0)
      expect.fail([`seed ${seed}: ${run.violations.join('; ')}`, JSON.stringify(draw), ...trace].join('\n'));
    for (const pair of occurred ? listPairs(occurred) : []) missing.delete(pair);
  }
  expect([...missing]).toEqual([]);
});
