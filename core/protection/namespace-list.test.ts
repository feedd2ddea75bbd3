import { expect, test } from 'vitest';
import { formatList, MAX_LISTED_NAMESPACES, parseList } from './namespace-list.ts';

test.each([[[]], [['eu']], [['1', 'eu-west', 'us']]])('%j is read back', (names: string[]) => {
  expect(parseList(formatList(new Set(names.toReversed()))!)).toEqual(names);
});

test('too many namespaces give no list, so the webhook covers all', () => {
  expect(
    formatList(new Set(Array.from({ length: MAX_LISTED_NAMESPACES + 1 }, (_, index) => `n${index}`))),
  ).toBeUndefined();
});
