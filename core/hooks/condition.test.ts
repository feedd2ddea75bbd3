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

describe('the message of a missed condition', () => {
  it.each<['successCondition' | 'failureCondition', string, Value, string]>([
    ['successCondition', 'result[0] < 1.5', [7.300000001], 'is 7.3, must be below 1.5'],
    ['successCondition', '1.5 >= asFloat(result)', '1.500001', 'is 1.500001, must be at most 1.5'],
    ['successCondition', 'asInt(result) == 0', '123456', 'is 123456, must be 0'],
    ['successCondition', 'result == "0"', '12', 'is 12, must be 0'],
    ['successCondition', 'result == "0"', '0.0', 'is 0, must satisfy `result == "0"`'],
    ['successCondition', 'result > -5 && result < 5', -7, 'is -7, must be above -5'],
    ['successCondition', 'len(result) > 0 && result[0] < 5', [7], 'is 7, must be below 5'],
    [
      'successCondition',
      'len(result) > 0 && result[0] < 5',
      [],
      'is [], must satisfy `len(result) > 0 && result[0] < 5`',
    ],
    ['successCondition', 'result < 1 ||\n result > 9', 5, 'is 5, must satisfy `result < 1 || result > 9`'],
    ['successCondition', 'all(result, # < 1.5)', [0.2, 7.3], 'is [0.2, 7.3], must satisfy `all(result, # < 1.5)`'],
    ['successCondition', 'all(result, # < 1)', [1, 2, 3, 4, 5, 6], 'does not satisfy `all(result, # < 1)`'],
    ['successCondition', 'result == "over"', 'private text', 'does not satisfy `result == "over"`'],
    ['failureCondition', 'result >= 1.5', Number.POSITIVE_INFINITY, 'is Infinity, must be below 1.5'],
    ['failureCondition', 'result < 1 || result > 9', 12, 'is 12, must be at most 9'],
    ['failureCondition', 'result == 0', 0, 'is 0, must not be 0'],
    ['failureCondition', 'result % 2 == 0', 4, 'is 4, must not satisfy `result % 2 == 0`'],
    ['failureCondition', 'result != "ok"', 'private text', 'meets the failureCondition `result != "ok"`'],
  ])('%s %j for %j', (field, source, result, want) => {
    expect(evaluateConditions({ name: 'rate', [field]: source }, result)).toEqual({
      phase: 'Failed',
      message: `rate ${want}`,
    });
  });

  it('says why a measurement is inconclusive', () => {
    const metric = { name: 'rate', successCondition: 'result < 1', failureCondition: 'result > 5' };
    expect(evaluateConditions(metric, 3).message).toBe(
      'rate is 3, must be below 1; inconclusive, as failureCondition is false too',
    );
  });
});
