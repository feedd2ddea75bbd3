import { expect, test } from 'vitest';
import { trialRetentionDays } from './trial-retention.ts';

test.each([
  ['5Gi', 30],
  ['5G', 30],
  ['1Ti', 30],
  ['2Gi', 13],
  ['1073741824', 6],
  ['100Mi', 1],
  ['much', 1],
])('a volume of %s keeps %i days', (size, days) => {
  expect(trialRetentionDays(size)).toBe(days);
});
