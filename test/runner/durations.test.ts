import { expect, test } from 'vitest';
import { slowestFirst, splitIntoShards } from './durations.ts';

const SECONDS = { a: 10, b: 90, c: 40, d: 40, e: 30, f: 50 };
const PATHS = Object.keys(SECONDS);
const secondsOf = (path: string) => SECONDS[path as keyof typeof SECONDS];

test('orders files by duration, then by path', () => {
  expect(slowestFirst(PATHS.toReversed(), secondsOf)).toEqual(['b', 'f', 'c', 'd', 'e', 'a']);
});

test('puts every file in one shard and balances the shards, in whatever order the files are found', () => {
  const want = [['b'], ['f', 'e', 'a'], ['c', 'd']];
  expect(splitIntoShards(PATHS, secondsOf, 3)).toEqual(want);
  expect(splitIntoShards(PATHS.toReversed(), secondsOf, 3)).toEqual(want);
});
