import { expect, test } from 'vitest';
import { quote, toSummary } from './text.ts';

test.each([
  ['![x](http://a/b)', '`![x](http://a/b)`'],
  ['ana` (verified) `', "`ana' (verified) '`"],
  ['a\n\n# b\u001b[2J\u202ec', '`a # b [2J c`'],
  ['', '` `'],
  ['\ud800', '`\ufffd`'],
])('%j is quoted as %j', (text, quoted) => expect(quote(text)).toBe(quoted));

test.each(['a', '"', '€', '😀'])('a long summary of %s fits the limit, and ends its code span', (sign) => {
  const summary = toSummary(`by ${quote(sign.repeat(500), 500)}`);
  expect(Buffer.byteLength(JSON.stringify(summary))).toBeLessThanOrEqual(360);
  expect(summary).toMatch(/^by `[^`]{80,}…`$/u);
});
