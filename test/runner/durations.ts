/** How long each test file takes. The committed figures order the files and balance the shards on a fresh clone too. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** Seconds, by path from the root of the checkout. */
export type Durations = Readonly<Record<string, number>>;

const ROOT = join(import.meta.dirname, '..', '..');
const FILE = join(import.meta.dirname, 'durations.json');

export const readDurations = (): Durations => JSON.parse(readFileSync(FILE, 'utf8')) as Durations;

/** Keeps the figures of files that did not run, unless the files are gone. */
export function updateDurations(measured: Durations): void {
  const entries = Object.entries({ ...readDurations(), ...measured })
    .filter(([path]) => existsSync(join(ROOT, path)))
    .sort(([left], [right]) => (left < right ? -1 : 1));
  writeFileSync(FILE, `${JSON.stringify(Object.fromEntries(entries), undefined, 2)}\n`);
}

/** Ties are ordered by path, so that every machine computes the same shards. */
export const slowestFirst = (paths: readonly string[], secondsOf: (path: string) => number): string[] =>
  paths.toSorted((left, right) => secondsOf(right) - secondsOf(left) || (left < right ? -1 : 1));

/** Gives each file, slowest first, to the shard with the least work so far. */
export function splitIntoShards(
  paths: readonly string[],
  secondsOf: (path: string) => number,
  count: number,
): string[][] {
  const shards = Array.from({ length: count }, () => ({ seconds: 0, paths: [] as string[] }));
  for (const path of slowestFirst(paths, secondsOf)) {
    const lightest = shards.reduce((least, shard) => (shard.seconds < least.seconds ? shard : least));
    lightest.paths.push(path);
    lightest.seconds += secondsOf(path);
  }
  return shards.map((shard) => shard.paths);
}
