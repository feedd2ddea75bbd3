import { expect, it } from 'vitest';
import { seedCount } from '../support/tier.ts';
import { STATEFUL_SET } from './kinds.ts';
import { findFailingSeeds } from './run-seeds.ts';

const PARTS = 4;
const SIZE = seedCount(1_000);

it.each(Array.from({ length: PARTS }, (_, part) => part))(
  'GameStatefulSet simulations respect budgets, partition, ordering, ordinals and claims, part %i',
  (part) => {
    expect(findFailingSeeds(1 + part * SIZE, 1 + (part + 1) * SIZE, STATEFUL_SET)).toEqual([]);
  },
);
