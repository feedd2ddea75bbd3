/** Reproducible randomness: the same seed yields the same sequence. */
import { createHash } from 'node:crypto';

/** Creates a function that returns numbers from 0 up to, but not including, 1. */
export function seededRandom(seed: string | number): () => number {
  let calls = 0;
  return () => {
    calls += 1;
    return createHash('sha256').update(`${seed}/${calls}`).digest().readUInt32BE(0) / 2 ** 32;
  };
}

/** Creates a function that returns true with the given probability. */
export function seededChance(seed: string, probability: number): () => boolean {
  const random = seededRandom(seed);
  return () => random() < probability;
}
