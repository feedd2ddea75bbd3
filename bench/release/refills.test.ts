import { expect, test } from 'vitest';
import { measureRefills } from './refills.ts';
import type { MemberTimes } from './timeline.ts';

const member = (sent: number, updated: number): MemberTimes => ({
  ...{ sent, admitted: sent + 10, firstWrite: sent + 30 },
  ...{ available: updated - 5, updated },
});

test('pairs each admission with the member that freed its slot', () => {
  // The second member finishes first, so the third takes its slot.
  const refills = measureRefills([member(0, 900), member(1, 500), member(600, 2_000), member(1_200, 2_500)], 2);
  expect(refills.count).toBe(2);
  expect(refills.fromUpdated.sent).toEqual({ medianMs: 300, p95Ms: 300 });
  expect(refills.fromUpdated.admitted.medianMs).toBe(310);
  expect(refills.fromAvailable.firstWrite.medianMs).toBe(335);
  expect(refills.fromAvailable.updated.medianMs).toBe(5);
});

test('the 95th percentile leaves out the slowest of 20 refills', () => {
  const members = Array.from({ length: 21 }, (_, index) => member(index * 1_000 + index, (index + 1) * 1_000));
  expect(measureRefills(members, 1).fromUpdated.sent).toEqual({ medianMs: 11, p95Ms: 19 });
});
