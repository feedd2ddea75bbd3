import { describe, expect, it } from 'vitest';
import type { HookPhase } from '../../crds/hook-phase.ts';
import { evaluateConditions } from './condition.ts';
import type { Value } from './expression/syntax.ts';

describe('evaluateConditions (S: successCondition, F: failureCondition)', () => {
  const table: [title: string, success: string | undefined, failure: string | undefined, result: Value, HookPhase][] = [
    ['no conditions', undefined, undefined, 'x', 'Successful'],
    ['empty conditions are ignored', '', '', 'x', 'Successful'],
    ['S true, F false', 'true', 'false', 'x', 'Successful'],
    ['S true, F true', 'true', 'true', 'x', 'Failed'],
    ['S false, F false', 'false', 'false', 'x', 'Inconclusive'],
    ['S false, F true', 'false', 'true', 'x', 'Failed'],
    ['only S, false', 'false', undefined, 'x', 'Failed'],
    ['only F, false', undefined, 'false', 'x', 'Successful'],
    ['only F, true', undefined, 'true', 'x', 'Failed'],
    ['S names an unknown variable', 'foo > 1', 'true', 'x', 'Error'],
    ['F does not parse', 'true', 'a >', 'x', 'Error'],
    ['a non-boolean condition', '1 + 1', undefined, 'x', 'Error'],
    ['an empty list is indexed', 'result[0] > 1', undefined, [], 'Error'],
    ['an empty list is accepted', 'len(result) == 0', undefined, [], 'Successful'],
    ['an empty list is rejected', 'len(result) > 0', undefined, [], 'Failed'],
    ['NaN satisfies neither condition', 'result >= .9', 'result < .9', Number.NaN, 'Inconclusive'],
    ['NaN accepted with isNaN', 'result >= .9 or isNaN(result)', undefined, Number.NaN, 'Successful'],
    [
      'NaN with only F (the Prometheus provider filters this case out)',
      undefined,
      'result < .9',
      Number.NaN,
      'Successful',
    ],
    ['infinity satisfies S', 'result >= .9', undefined, Number.POSITIVE_INFINITY, 'Successful'],
    ['infinity satisfies F', undefined, 'isInf(result)', Number.POSITIVE_INFINITY, 'Failed'],
    ['all of a list', 'all(result, {# > 10})', undefined, [11, 12, 13, 14], 'Successful'],
    ['any of a list', 'any(result, {# > 5})', undefined, [1, 6], 'Successful'],
    ['none of a list', 'any(result, {# > 6})', undefined, [1, 6], 'Failed'],
    ['a numeric string satisfies S', 'asInt(result) > 0', undefined, '1', 'Successful'],
    ['a numeric string does not satisfy S', 'asInt(result) > 0', undefined, '0', 'Failed'],
    ['45 < 30', 'asInt(result) < 30', undefined, '45', 'Failed'],
    ['45 > 30', 'asInt(result) > 30', undefined, '45', 'Successful'],
    ['a type error in S is an Error', 'result != 45', undefined, '45', 'Error'],
    ['a type error in F is an Error', undefined, 'result > 45', '45', 'Error'],
  ];
  it.each(table)('%s', (_title, successCondition, failureCondition, result, want) => {
    expect(evaluateConditions({ successCondition, failureCondition }, result).phase).toBe(want);
  });

  it('reports the field and column without the value', () => {
    const { message } = evaluateConditions({ successCondition: 'result > 30' }, 'secret');
    expect(message).toBe('successCondition: > cannot compare a string with a number, use asInt or asFloat (column 8)');
  });
});
