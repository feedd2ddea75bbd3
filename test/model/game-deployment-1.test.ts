import { expect, it } from 'vitest';
import { seedCount } from '../support/tier.ts';
import { findFailingSeeds, SIMULATION_COUNT } from './run-seeds.ts';

const PARTS = 10;
const SIZE = seedCount(SIMULATION_COUNT / 2 / PARTS);
const START = 1;

it.each(Array.from({ length: PARTS }, (_, part) => part))(
  'GameDeployment simulations violate no invariant, first half, part %i',
  (part) => {
    expect(findFailingSeeds(START + part * SIZE, START + (part + 1) * SIZE)).toEqual([]);
  },
);
