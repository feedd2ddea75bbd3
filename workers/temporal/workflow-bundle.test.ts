import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { escapeNonAscii } from './workflow-bundle.ts';

test('escaped code is ASCII, and means the same', () => {
  const code = escapeNonAscii("/* — */ ['5 µs 🎮', `a → b`, /[.…]$/.test('wait…')]");
  expect(Buffer.byteLength(code)).toBe(code.length);
  expect(runInNewContext(code)).toEqual(['5 µs 🎮', 'a → b', true]);
});
