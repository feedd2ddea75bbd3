import { expect, test } from 'vitest';
import { describeSeed, freshSeeds, HAS_CHOSEN_SEEDS, IS_FULL } from '../../support/tier.ts';
import { KINDS } from './draw.ts';
import { Run } from './run.ts';

const CASES = ['shipped', 'shipped with an unready pod', 'rollback', 'revert', 'comes again'].concat(
  ['scale', 'applied at zero', 'edit', 'lose rollout', 'lose workflows', 'restart'],
  ['bad', 'late', 'crashing', 'silent', 'unready'].map((quality) => `stops ${quality}`),
);

test('a failing version does not pass, a good one is not blamed, and nothing automatic undoes a rollback', () => {
  const failures: string[] = [];
  const seen = new Set<string>();
  for (const seed of freshSeeds(1_000, { atLeast: 30 })) {
    const { violations, log, draw, ...run } = new Run(seed).play();
    const lines = log.slice(0, log.findIndex((line) => line.includes('VIOLATION')) + 1).slice(-16);
    if (violations.size > 0) failures.push([describeSeed(seed), JSON.stringify(draw), ...lines].join('\n'));
    for (const each of run.seen) seen.add(`${draw.matchSeconds ? 'fleet' : draw.kind} ${each}`);
  }
  expect(failures.slice(0, 3), `${failures.length} seeds fail`).toEqual([]);
  if (HAS_CHOSEN_SEEDS || !IS_FULL) return;
  const all = KINDS.flatMap((kind) => CASES.map((each) => `${kind} ${each}`));
  expect([...all, 'fleet stops flaky'].filter((each) => !seen.has(each))).toEqual([]);
});
