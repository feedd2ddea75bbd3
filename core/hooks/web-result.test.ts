import { describe, expect, it } from 'vitest';
import type { Conditions } from './condition.ts';
import { evaluateConditions } from './condition.ts';
import { JsonPathError } from './json-path.ts';
import { readWebResult } from './web-result.ts';

const [S, F, E, NONE] = ['Successful', 'Failed', 'Error', 'no data'];

function judge(path: string, document: unknown, conditions: Conditions): string {
  try {
    const result = readWebResult(path, document, conditions);
    return 'value' in result ? evaluateConditions(conditions, result.value).phase : NONE;
  } catch (error) {
    if (error instanceof JsonPathError) return E;
    throw error;
  }
}

describe('every series is judged, and missing data never passes', () => {
  const responses = [
    [{ rate: 0.002 }, { rate: 0.004 }],
    [{ rate: 0.002 }, { rate: 0.7 }],
    [],
    null,
    undefined,
    [{ rate: 0.002 }, { rate: null }],
    [{ rate: 0.002 }, {}],
  ].map((groups) => ({ groups }));
  const lacking = (phase: string) => Array.from({ length: 5 }, () => phase);

  it.each<[string, Conditions, string[]]>([
    ['{$.groups[*].rate}', { successCondition: 'all(result, {# < 0.1})' }, [S, F, ...lacking(NONE)]],
    ['{$.groups[*].rate}', { successCondition: 'all(result, {# < 0.1})', dialect: 'BCS' }, [S, F, ...lacking(NONE)]],
    ['{$.groups[0:].rate}', { failureCondition: 'any(result, {# == 0.7})' }, [S, F, ...lacking(NONE)]],
    ['{$.groups[*].rate}', { successCondition: '0.7 not in result' }, [S, F, ...lacking(NONE)]],
    ['{$.groups[*].rate}', { successCondition: 'len(result) == 2 && result[-1] < 0.1' }, [S, F, ...lacking(NONE)]],
    ['{$.groups[?(@.rate>0.1)].rate}', { successCondition: 'result == ""' }, [S, F, ...lacking(E)]],
    ['{$.groups[?(@.rate==0.7)]}', { failureCondition: 'len(result) > 0' }, [S, F, ...lacking(E)]],
    ['{$.groups[?(@.rate==0.7)]}', { successCondition: 'len(result) < 1' }, [S, F, ...lacking(NONE)]],
  ])('%s with %j', (path, conditions, want) => {
    expect(responses.map((response) => judge(path, response, conditions))).toEqual(want);
  });
});

const DOCUMENT = {
  rooms: [
    { name: 'red', players: 3, owner: '', points: [[1, 0.5]] },
    { name: 'blue', players: 0, owner: 'ana', points: [[1, null]], isFull: false },
  ],
  rates: [0.1, 0.2],
  idle: [{ points: [] }],
};

it.each<[path: string, condition: string, want: string]>([
  // A filter that selects what to judge has found nothing.
  ['{.rooms[?(@.name=="green")].players}', 'all(result, {# == 0})', NONE],
  ['{.rooms[?(@.name=="green")].players}', 'len(result) < 9 && none(result, {# > 0})', NONE],
  ['{.rooms[?(@.name=="green")].owner}', 'result != "ana"', E],
  ['{.rooms[?(@.isFull==false)].players}', 'all(result, {# == 0})', S],
  ['{.rooms[?(@.error)]}', 'result == ""', S],
  ['{.rooms[*].points[*]}', 'none(result, {#[1] == 1})', NONE],
  ['{.idle[*].points}', 'all(result, {all(#, {#[1] < 1})})', NONE],
  ['{.rooms[*]}', 'all(result, {.players < 4})', S],
  ['{..players}', 'count(result, {# > 0}) == 1', S],
  ['{..absent}', 'all(result, {# > 0})', NONE],
  ['{.rates}', 'all(result[1:], {# == 0.2})', S],
  ['{.rooms[*].name}', 'len(result) >= 3', F],
  ['{range .rooms[*]}{.players}{end}', 'all(result, {true})', E],
  // Conditions on a string.
  ['{.rooms[?(@.name=="blue")].players}', 'asInt(result) == 0', S],
  ['{.rooms[?(@.name=="red")].owner}', 'len(result) == 0', S],
  ['{.rooms[*].name}', 'result == "red blue" && result contains "d b" && result[:3] in ["red"]', S],
  ['{.rates}', 'result == "[0.1,0.2]"', S],
  ['{.rates}', 'len(result) == 9', S],
  ['{.rooms[0].name}', 'len(result) == 3', S],
  ['{.rooms[0].name}', 'result[0] == "red"', E],
])('%s with %s', (path, successCondition, want) => {
  expect(judge(path, DOCUMENT, { successCondition })).toBe(want);
});

it('len counts the bytes of the joined matches in the BCS dialect', () => {
  expect(judge('{.rooms[*].name}', DOCUMENT, { successCondition: 'len(result) == 8', dialect: 'BCS' })).toBe(S);
});
