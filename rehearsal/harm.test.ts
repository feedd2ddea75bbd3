import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { Ledger } from './harm.ts';

beforeEach(() => vi.useFakeTimers({ now: 1_000 }));
afterEach(() => vi.useRealTimers());

test('only what was on a dead node is allowed, and only from its death', () => {
  const ledger = new Ledger();
  ledger.record('players', 'before', { node: 'real-1' });
  vi.setSystemTime(2_000);
  ledger.recordDeath('real-1');
  ledger.record('players', 'on the dead node', { node: 'real-1', count: 4 });
  ledger.record('players', 'on another node', { node: 'real-2' });
  ledger.record('players', 'on no node');
  expect(ledger.tally('players')).toEqual({ harm: 3, allowed: 4 });
  expect(ledger.tally('matches')).toEqual({ harm: 0, allowed: 0 });
});

test('harm at the boundary of two periods counts once', () => {
  const ledger = new Ledger();
  ledger.record('claims', 'refused');
  expect([ledger.tally('claims', 0, 1_000).harm, ledger.tally('claims', 1_000, 2_000).harm]).toEqual([0, 1]);
});
