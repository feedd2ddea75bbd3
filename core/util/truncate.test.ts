import { expect, it } from 'vitest';
import { truncateText } from './truncate.ts';

it.each<[title: string, text: string, length: number, want: string]>([
  ['keeps text that fits', 'abc', 3, 'abc'],
  ['ends truncated text with an ellipsis', 'abcd', 3, 'ab…'],
  ['keeps surrogate pairs that fit', '🎮🎮', 4, '🎮🎮'],
  ['drops a surrogate pair rather than splitting it', 'a🎮🎮', 3, 'a…'],
  ['replaces lone surrogates', '\uDC00a\uD800', 9, '\uFFFDa\uFFFD'],
  ['replaces lone surrogates in truncated text', '\uDC00abcd', 3, '\uFFFDa…'],
])('%s', (_title, text, length, want) => {
  const truncated = truncateText(text, length);
  expect([truncated, truncated.isWellFormed(), truncated.length <= length]).toEqual([want, true, true]);
});
