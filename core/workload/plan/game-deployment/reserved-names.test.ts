import { expect, it } from 'vitest';
import { aWorkload } from '../../../../test/support/fixtures/pods.ts';
import { INDEX_ON_ANNOTATION } from '../../../well-known-keys.ts';
import type { Move } from '../types.ts';
import { reserveNames, useReservedNames } from './reserved-names.ts';

const remove = { act: 'delete', pod: 'lobby-a', cause: 'update' } as Move;
const create = (fields: object = {}): Move => ({ act: 'create', pod: 'new', revision: 'r2', reason: '', ...fields });
const allowance = { revision: 'r2', partition: 0, paused: false };
const wave = { moves: [remove, create()], partition: 0, allowance, seed: 'seed' };
const plain = aWorkload({});

it('reserves a name for each pod that is recreated, and gives it to the next create', () => {
  const names = reserveNames(plain, wave);
  expect(names).toEqual([{ pod: expect.stringMatching(/^lobby-\w{5}$/), revision: 'r2' }]);
  expect(useReservedNames([create()], names, [])).toEqual([create({ pod: names[0]!.pod })]);
});

it.each([
  ['a partition', plain, { partition: 1 }],
  ['a pause', plain, { allowance: { ...allowance, paused: true } }],
  ['a scale-in', plain, { moves: [{ ...remove, cause: undefined } as Move] }],
  ['host ports', aWorkload({ hostPorts: [] }), {}],
  ['indexes', { ...plain, metadata: { ...plain.metadata, annotations: { [INDEX_ON_ANNOTATION]: 'true' } } }, {}],
])('reserves none with %s', (_, workload, changes) => {
  expect(reserveNames(workload, { ...wave, ...changes })).toEqual([]);
});

it.each([
  ['a further create', [create(), create({ pod: 'other' })]],
  ['another revision', [create({ revision: 'r1' })]],
  ['an index', [create({ index: 0 })]],
  ['a delete', [remove]],
  ['a retry', [create({ pod: 'issued' })]],
])('does not cover a wave with %s', (_, moves) => {
  expect(useReservedNames(moves, reserveNames(plain, wave), [{ pod: 'issued', revision: 'r2' }])).toBeUndefined();
});
