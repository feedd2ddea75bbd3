import { describe, expect, it } from 'vitest';
import { firstOrdinals, lastOrdinal, ordinalOf, ordinalPodName } from './ordinals.ts';

describe('ordinalOf', () => {
  it.each([
    ['lobby-0', 0],
    ['lobby-12', 12],
    ['lobby-007', undefined],
    ['lobby-', undefined],
    ['lobby-x7k2p', undefined],
    ['lobby-1-2', undefined],
    ['hall-1', undefined],
    ['lobby-9999999999', undefined],
  ])('%s is %s', (name, ordinal) => {
    expect(ordinalOf('lobby', name)).toBe(ordinal);
  });

  it('reverses ordinalPodName, even if the GameStatefulSet name ends in a number', () => {
    expect(ordinalOf('lobby-2', ordinalPodName('lobby-2', 3))).toBe(3);
    expect(ordinalOf('lobby', 'lobby-2-3')).toBeUndefined();
  });
});

describe('firstOrdinals', () => {
  it.each([
    [3, [], [0, 1, 2]],
    [3, [1], [0, 2, 3]],
    [2, [1], [0, 2]],
    [2, [0, 1, 9], [2, 3]],
    [0, [0], []],
  ])('%i replicas with %j reserved use %j', (count, reserved, expected) => {
    expect(firstOrdinals(count, new Set(reserved))).toEqual(expected);
  });
});

it.each([
  [1, [], 0],
  [3, [3], 2],
  [3, [3, 1], 4],
  [2, [9, 1, 0], 3],
  [2_000_000_000, [5], 2_000_000_000],
])('the last ordinal of %i replicas with %j reserved is %i', (count, reserved, want) => {
  expect(lastOrdinal(count, new Set(reserved))).toBe(want);
});
