import { expect, test } from 'vitest';
import { findNewPods } from './new-pods.ts';

const pod = (name: string, second: number) => ({ name, creationTimestamp: new Date(second * 1000).toISOString() });

test('lists each pod once, even if two steps share a second', () => {
  const first = [pod('old', 1), pod('b', 6), pod('a', 5)];
  const { names, cursor } = findNewPods(first, { atMs: 5_000, names: [] });
  expect(names).toEqual(['a', 'b']);
  const all = [...first, pod('c', 6), pod('d', 7)];
  const second = findNewPods(all, cursor);
  expect(second.names).toEqual(['c', 'd']);
  expect(findNewPods(all, second.cursor)).toEqual({ names: [], cursor: second.cursor });
});

test('repeats no pod of a large step, and keeps its cursor small', () => {
  const pods = Array.from({ length: 500 }, (_, index) => pod(`p${index}`, 5));
  const { cursor } = findNewPods(pods, { atMs: 0, names: [] });
  expect(cursor.names).toHaveLength(20);
  expect(findNewPods(pods, cursor).names).toEqual([]);
});
