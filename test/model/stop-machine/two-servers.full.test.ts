import { expect, it } from 'vitest';
import { exploreServer, isGranted } from './explore.ts';
import { explorePair } from './pair.ts';

it.each([true, false])('one of two servers always serves, and both finish (readiness gate: %s)', (hasGate) => {
  expect(explorePair(exploreServer({ remover: 'scaleIn', hasGate }))).toBeGreaterThan(1_000_000);
});

it('finds the planted fault that a later step of an update needs no budget', () => {
  const table = exploreServer({ remover: 'scaleIn', hasGate: false });
  const grant: typeof isGranted = (own, ...rest) => own?.owed === 'patch' || isGranted(own, ...rest);
  expect(() => explorePair(table, grant)).toThrow('the budget is exceeded');
});
