/** Reproducible randomness: the same seed yields the same sequence. */
import { createHash } from 'node:crypto';

/** Creates a function that returns true with the given probability. */
export function seededChance(seed: string, probability: number): () => boolean {
  let calls = 0;
  return () => {
    calls += 1;
    const hash = createHash('sha256').update(`${seed}/${calls}`).digest();
    return hash.readUInt32BE(0) / 2 ** 32 < probability;
  };
}
