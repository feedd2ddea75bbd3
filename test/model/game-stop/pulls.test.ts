/** The runs whose node lacks the new images. Each checks all promises of the model. */
import { expect, it } from 'vitest';
import { freshSeeds, HAS_CHOSEN_SEEDS, IS_FULL } from '../../support/tier.ts';
import { PULL_FEATURES, type Scope, WORLD_FEATURES } from './draw.ts';
import { expectNoViolation } from './expect-run.ts';
import { Run } from './run.ts';

const IN_PLACE: Scope = { strategy: ['InplaceUpdate', 'HotPatchUpdate'] };

it.each<[string, Scope, number]>([
  ['in place', IN_PLACE, 6],
  ['with a world', { ...WORLD_FEATURES, takeovers: [false] }, 3],
])('no server is stopped for an image that its node lacks, %s', async (_, scope, atLeast) => {
  const seen = new Set<string>();
  for (const seed of freshSeeds(300, { atLeast })) {
    const run = new Run(seed, { ...scope, pulls: [PULL_FEATURES.pulls[seed % 3]!] });
    await run.play();
    expectNoViolation(seed, run);
    for (const event of run.world.seen) if (event.startsWith('a pull')) seen.add(event);
  }
  if (IS_FULL && !HAS_CHOSEN_SEEDS)
    expect(seen).toEqual(new Set(['a pull has ended', 'a pull has failed', 'a pull pod was refused']));
});
