import { expect, it } from 'vitest';
import { plan } from '../../../test/support/fixtures/plans.ts';
import { fitWaveToPayloadLimit, limitMessages } from './payload-size.ts';
import type { Move, UnresolvedWrite } from './types.ts';

const names = (count: number, length: number): string[] =>
  Array.from({ length: count }, (_, index) => String(index).padStart(length, 'p'));
const create = (pod: string): Move => ({ act: 'create', pod, revision: 'r'.repeat(63), reason: 'test' });
const rejected = (pod: string, act: Move['act'] = 'create'): UnresolvedWrite => ({
  ...{ act, pod, outcome: 'refused' },
  message: 'x'.repeat(600),
});

it('keeps the messages of the first ten creates and the first ten other writes', () => {
  const writes = [
    ...names(1_000, 9).map((pod) => rejected(pod)),
    ...names(20, 8).map((pod) => rejected(pod, 'delete')),
  ];
  const limited = limitMessages(writes);
  expect(limited).toHaveLength(1_020);
  expect(limited.filter(({ message }) => message)).toEqual([...writes.slice(0, 10), ...writes.slice(1_000, 1_010)]);
});

it('a rejected write without its message is still reported', () => {
  const unresolved: UnresolvedWrite[] = [
    { act: 'create', pod: 'lobby-a', outcome: 'refused' },
    { act: 'create', pod: 'lobby-b', outcome: 'refused', message: 'Over quota.' },
  ];
  expect(plan({ unresolved }).blockers).toMatchObject([
    { reason: 'PodCreateFailed', message: 'Over quota (and 1 more).' },
  ]);
});

it.each([
  { title: '1,000 creates with names of 63 characters', length: 63, pending: 0, want: 1_000 },
  { title: '1,000 creates with names of 253 characters', length: 253, pending: 0, want: 1_000 },
  { title: 'the same after 1,000 rejected writes', length: 253, pending: 1_000, want: 500 },
])('$title: a wave of $want', ({ length, pending, want }) => {
  const unresolved = limitMessages(names(pending, length).map((pod) => rejected(pod, 'patch-metadata')));
  const moves = names(1_000, length).map(create);
  expect(fitWaveToPayloadLimit(moves, { unresolved, issued: [] })).toEqual(moves.slice(0, want));
});
