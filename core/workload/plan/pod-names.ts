/** Generates pod names from the plan's seed, so that repeating a plan yields the same names. */

import { ALPHABET } from '../../util/hash.ts';

const ID_LENGTH = 5;

function hash(text: string): number {
  let value = 0x811c9dc5;
  for (let at = 0; at < text.length; at += 1) value = Math.imul(value ^ text.charCodeAt(at), 0x01000193);
  value ^= value >>> 15;
  value = Math.imul(value, 0x2c1b3c6d);
  return (value ^ (value >>> 13)) >>> 0;
}

function instanceId(seed: string, index: number): string {
  let text = '';
  for (let at = 0; at < ID_LENGTH; at += 1) text += ALPHABET[hash(`${seed}/${index}/${at}`) % ALPHABET.length];
  return text;
}

/** Returns `count` distinct names of the form `<workload>-<id>` that are not in `taken`. */
export function generatePodNames(
  workload: string,
  count: number,
  taken: Pick<ReadonlySet<string>, 'has'>,
  seed: string,
): string[] {
  const names = new Set<string>();
  for (let index = 0; names.size < count; index += 1) {
    const name = `${workload}-${instanceId(seed, index)}`;
    if (!taken.has(name)) names.add(name);
  }
  return [...names];
}
