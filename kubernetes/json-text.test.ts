import { expect, test } from 'vitest';
import { stringifyLikeGo } from './json-text.ts';

test('escapes the same characters as Go and round-trips', () => {
  const value = { args: ['play && rest <in >out', 'a\u2028b', 'é "quoted"'] };
  expect(stringifyLikeGo(value)).toBe(
    String.raw`{"args":["play \u0026\u0026 rest \u003cin \u003eout","a\u2028b","é \"quoted\""]}`,
  );
  expect(JSON.parse(stringifyLikeGo(value))).toEqual(value);
});
