import { describe, expect, it } from 'vitest';
import { seedCount } from '../../support/tier.ts';
import { randomScenario } from './random-script.ts';
import { InOrderRunner } from './run-in-order.ts';
import { FaultRunner } from './run-with-faults.ts';

const seeds = (from: number, count: number): number[] => Array.from({ length: count }, (_, index) => from + index);

describe('random scenarios converge without violating an invariant', () => {
  it.each([0, 100, 200, 300, 400])('in fixed order, from seed %i', (from) => {
    const failures = seeds(from, seedCount(100)).flatMap((seed) =>
      new InOrderRunner(randomScenario(seed)).run().violations.map((violation) => `seed ${seed}: ${violation}`),
    );
    expect(failures).toEqual([]);
  });

  it.each([0, 50, 100])('in random order, with lost and late writes, from seed %i', (from) => {
    const failures = seeds(from, seedCount(50)).flatMap((seed) =>
      new FaultRunner(randomScenario(seed), seed).run().map((error) => `seed ${seed}: ${error}`),
    );
    expect(failures).toEqual([]);
  });
});
