/** Whatever people do on the way: no promise is broken, and in the end every pod serves what was asked for last. */
import { describe, expect, it } from 'vitest';
import { badDay } from './random-script.ts';
import { GoldenPlay } from './run-in-order.ts';
import { StormPlay } from './run-with-faults.ts';

const seeds = (from: number, count: number): number[] => Array.from({ length: count }, (_, index) => from + index);

describe('days of edits, words and losses at random', () => {
  it.each([0, 100, 200, 300, 400])('second by second, from seed %i', (from) => {
    const found = seeds(from, 100).flatMap((seed) =>
      new GoldenPlay(badDay(seed)).run().violations.map((violation) => `seed ${seed}: ${violation}`),
    );
    expect(found).toEqual([]);
  });

  it.each([0, 50, 100])('in random order, with lost and late writes, from seed %i', (from) => {
    const found = seeds(from, 50).flatMap((seed) =>
      new StormPlay(badDay(seed), seed).run().map((fault) => `seed ${seed}: ${fault}`),
    );
    expect(found).toEqual([]);
  });
});
