/** Random moves in which any process can end at any point, and every message is late. */
import { expect, test } from 'vitest';
import type { MigrationMode } from '../../../crds/compute/migration.ts';
import { listSeeds } from '../../support/sampling.ts';
import { describeSeed, freshSeeds, HAS_CHOSEN_SEEDS } from '../../support/tier.ts';
import { Random } from '../random.ts';
import { excuses } from './excuses.ts';
import { Move } from './move.ts';
import { drawSetup } from './setup.ts';

const MODES = ['Stopped', 'Restart', 'Live'] as const;
const FAULTY_STEPS = 250;
const CALM_STEPS = 600;
const OUTCOMES = ['accepted accepted', 'rolledBack refused', 'rolledBack fenced', 'lost with its new node'];

function simulate(mode: MigrationMode, seed: number, faultRate: number): Move {
  const random = new Random(seed);
  const move = new Move(drawSetup(mode, random), random);
  for (let step = 0; step < FAULTY_STEPS + CALM_STEPS; step++) {
    move.step(step < FAULTY_STEPS ? faultRate : 0);
    const violation = move.findViolation();
    if (violation) expect.fail(`${mode}, ${describeSeed(seed)}, step ${step}: ${violation}`);
  }
  if (move.source.qemu?.isLimited) expect.fail(`${mode}, ${describeSeed(seed)}: the guest's writes stay limited`);
  if (!OUTCOMES.includes(move.outcome)) expect.fail(`${mode}, ${describeSeed(seed)}: it ends as ${move.outcome}`);
  return move;
}

test.each(MODES)('a %s move without a fault completes', (mode) => {
  const outcomes = listSeeds(1, 200).map((seed) => simulate(mode, seed, 0).outcome);
  expect(new Set(outcomes)).toEqual(new Set(['accepted accepted']));
});

test('a move in any mode loses no write, and ends on one side', () => {
  for (const mode of MODES) {
    const outcomes = new Set<string>();
    for (const seed of freshSeeds(16_000, { atLeast: 2000 })) {
      const move = simulate(mode, seed, 0.02);
      outcomes.add(move.outcome);
      // Each counts once in a run.
      for (const name of move.excuses) excuses.apply({ [name]: true });
    }
    if (!HAS_CHOSEN_SEEDS) expect(outcomes).toEqual(new Set(OUTCOMES));
  }
  console.log(`Runs with each excuse:\n${excuses.describeCounts()}`);
});

test('the manual states each excuse', () => {
  expect(excuses.listUndocumented()).toEqual([]);
});
