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

test('what is sent to a node after Kubernetes has noticed its death is harm', () => {
  const ledger = new Ledger();
  ledger.recordDeath('real-1');
  vi.setSystemTime(50_000);
  ledger.recordDeathNoticed('real-1');
  vi.setSystemTime(70_000);
  ledger.record('matches', 'claimed before', { node: 'real-1', since: 49_000 });
  ledger.record('matches', 'claimed after', { node: 'real-1', since: 60_000, count: 2 });
  expect(ledger.tally('matches')).toEqual({ harm: 2, allowed: 1 });
});
