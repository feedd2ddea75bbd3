import { expect, test } from 'vitest';
import { compareResourceVersions } from './resource-versions.ts';

test.each([
  ['9', '10', -1],
  ['10', '9', 1],
  ['10', '10', 0],
  ['9007199254740993', '9007199254740992', 1],
  [5n, '4', 1],
])('compares %s with %s', (left, right, want) => {
  expect(compareResourceVersions(left, right)).toBe(want);
});

test('rejects a non-numeric resourceVersion', () => {
  expect(() => compareResourceVersions('abc', '1')).toThrow('resourceVersion "abc" is not a number');
  expect(() => compareResourceVersions('', '1')).toThrow();
});
