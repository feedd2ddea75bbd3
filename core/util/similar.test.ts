import { expect, test } from 'vitest';
import { findSimilar } from './similar.ts';

const NAMES = ['arena', 'lobby', 'match-server-eu', 'match-server-us', 'db'];

test.each([
  ['arean', ['arena']],
  ['rena', ['arena']],
  ['lobbby', ['lobby']],
  ['lobbi', ['lobby']],
  ['arena', ['arena']],
  ['mtach-servr-eu', ['match-server-eu']],
  ['match-server-uk', ['match-server-us', 'match-server-eu']],
  ['lbi', []],
  ['raean', []],
  ['', []],
])('"%s" resembles %j', (word, want) => {
  expect(findSimilar(word, NAMES)).toEqual(want);
});
