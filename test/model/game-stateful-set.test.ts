import { expect, it } from 'vitest';
import { seeds } from '../support/tier.ts';
import { STATEFUL_SET } from './kinds.ts';
import { findFailingSeeds } from './run-seeds.ts';

it('GameStatefulSet simulations respect budgets, partition, ordering, ordinals and claims', () => {
  expect(findFailingSeeds(seeds(4_000), STATEFUL_SET)).toEqual([]);
});
