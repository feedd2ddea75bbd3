import { expect, it } from 'vitest';
import { dateFailure } from './server-clock.ts';

const [EARLIER, OWN, LATER] = ['2026-01-01T00:00:00.000Z', '2026-01-01T02:00:00.000Z', '2026-01-01T04:00:00.000Z'];

it.each([
  ['Failed', LATER, LATER],
  ['Error', LATER, LATER],
  ['Failed', EARLIER, OWN],
  ['Successful', LATER, OWN],
] as const)("a run that is %s when Temporal's clock shows %s has finished at %s", (phase, temporal, finishedAt) => {
  expect(dateFailure({ phase, finishedAt: OWN }, Date.parse(temporal))).toEqual({ phase, finishedAt });
});

it('a run that goes on gets no end', () => {
  expect(dateFailure({ phase: 'Running' }, Date.parse(LATER))).toEqual({ phase: 'Running' });
});
