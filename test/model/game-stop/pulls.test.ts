/** The runs whose node lacks the new images. Each checks all promises of the model. */
import { expect, it } from 'vitest';
import { freshSeeds, HAS_CHOSEN_SEEDS, IS_FULL } from '../../support/tier.ts';
import { PULL_FEATURES, type Scope, WORLD_FEATURES } from './draw.ts';
import { expectNoViolation } from './expect-run.ts';
import { Run } from './run.ts';

const IN_PLACE: Scope = { strategy: ['InplaceUpdate', 'HotPatchUpdate'] };
/** Here nothing else delays a stop, and no surge pod brings the image to the node. */
const AT_ONCE: Scope = {
  ...IN_PLACE,
  kind: ['GameDeployment', 'GameStatefulSet'],
  surge: [0],
  players: ['none'],
  preDelete: ['none'],
  preUpdate: ['none'],
};

it.each<[string, Scope, number]>([
  ['at once', AT_ONCE, 3],
  ['in place', IN_PLACE, 3],
  ['with a world', { ...WORLD_FEATURES, takeovers: [false] }, 1],
])('no server is stopped for an image that its node lacks, %s', async (_, scope, atLeast) => {
  const seen = new Set<string>();
  for (const seed of freshSeeds(150, { atLeast })) {
    const run = new Run(seed, { ...scope, pulls: [PULL_FEATURES.pulls[seed % 3]!] });
    await run.play();
    expectNoViolation(seed, run);
    for (const event of run.world.seen) if (event.startsWith('a pull')) seen.add(event);
  }
  if (IS_FULL && !HAS_CHOSEN_SEEDS)
    expect(seen).toEqual(new Set(['a pull has ended', 'a pull has failed', 'a pull pod was refused']));
});
