import { expect, it } from 'vitest';
import { seeds } from '../support/tier.ts';
import { findFailingSeeds } from './run-seeds.ts';

it('GameDeployment simulations violate no invariant', () => {
  expect(findFailingSeeds(seeds(100_000))).toEqual([]);
});
