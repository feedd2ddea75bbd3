import { expect, test } from 'vitest';
import { judgeResponse, planRetry } from './retry.ts';

const NOW_MS = Date.parse('2026-03-03T04:00:00Z');
const FIRST = { number: 1, elapsedMs: 0 };

test.each([
  [429, '30', 30_500],
  [503, 'Tue, 03 Mar 2026 04:10:00 GMT', 600_500],
  [503, 'Tue, 03 Mar 2026 03:00:00 GMT', 500],
  [429, '-5', 500],
  [429, 'soon', 500],
  [408, undefined, 500],
  [500, undefined, 500],
  [429, '3601', undefined],
  [400, undefined, undefined],
  [404, '1', undefined],
])('after %i with Retry-After %s, the delay is %s', (status, header, delayMs) => {
  expect(planRetry(judgeResponse(status, header, NOW_MS)!, FIRST, 0)).toBe(delayMs);
});

test('any 2xx is a success', () => {
  expect([200, 202, 204].map((status) => judgeResponse(status, '1', NOW_MS))).toEqual([
    undefined,
    undefined,
    undefined,
  ]);
});

test.each([0, 1])('with jitter %i, the last attempt is after one hour, and the history stays small', (jitter) => {
  const attempt = { ...FIRST };
  for (;;) {
    const delayMs = planRetry({ cause: 'down' }, attempt, jitter);
    if (delayMs === undefined) break;
    attempt.number += 1;
    attempt.elapsedMs += delayMs;
  }
  expect(attempt.elapsedMs).toBe(3_600_000);
  expect(attempt.number).toBeLessThan(70);
});
