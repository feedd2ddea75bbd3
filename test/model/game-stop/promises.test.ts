import { expect, it } from 'vitest';
import { seeds } from '../../support/tier.ts';
import { listPairs, listPossiblePairs, type Scope } from './draw.ts';
import { Run } from './run.ts';

// Every run checks all promises. A scope only makes sure that each pair occurs where its promise applies.
it.fails.each<[string, Scope]>([
  ['a player is not cut off', { players: ['all', 'named'] }],
  ['a claim is not ended', { kind: ['fleet'] }],
  ["the user's hook has run", { preUpdate: ['timed', 'kick', 'deadline'] }],
])('%s, with any pair of features and faults', async (_, scope) => {
  const missing = new Set(listPossiblePairs(scope));
  for (const seed of seeds(3_000, { atLeast: 180 })) {
    const run = new Run(seed, scope);
    const occurred = await run.play();
    const { draw, trace } = run.world;
    if (run.violations.length > 0)
      expect.fail([`seed ${seed}: ${run.violations.join('; ')}`, JSON.stringify(draw), ...trace].join('\n'));
    for (const pair of occurred ? listPairs(occurred) : []) missing.delete(pair);
  }
  expect([...missing]).toEqual([]);
});
