/** The BCS columns are the results of expr 1.8.9 and of client-go's JSONPath, which the BCS operators use. */
import { describe, expect, it } from 'vitest';
import { DIALECTS } from '../../crds/metric.ts';
import { evaluateConditions } from './condition.ts';
import type { Value } from './expression/syntax.ts';
import { JsonPathError, parseJsonPath, readJsonPath } from './json-path.ts';

const [S, F, E] = ['Successful', 'Failed', 'Error'];

describe('conditions', () => {
  it.each<[condition: string, result: Value, holdfast: string, bcs: string]>([
    ['result[0] in 0..5', [2.5], S, S],
    ['result[0] not in -1..2 * 3', [2.5], F, F],
    ['result[0] in 0..2', [2.5], F, F],
    ['result[0] in 0..len(result)', [0.5], F, F],
    ['result in {idle: 1, "no players": 2, 3: 3,}', 'no players', S, S],
    ['{low: 1, high: 9}[result] > 5', 'high', S, S],
    ['{__proto__: {a: 1}}.a == nil', '', S, S],
    ['{a 1} == nil', '', E, E],
    ['nil == {a: 1', '', E, E],
    ['{(result): 1}.a == 1', 'a', S, S],
    ['all(result, {{a: #}.a > 1})', [2], S, S],
    ['result in ["a", "b",]', 'b', S, S],
    ['asInt(result) / 10 == 0', '7', F, S],
    ['asInt(result) / 2 == -3', '-7', F, S],
    ['asInt(result) * 100 / 3 / 2 == 116', '7', F, S],
    ['asInt(result) / 2.0 == 3.5', '7', S, S],
    ['asInt(result) / 1e1 > 0', '7', S, S],
    ['asInt(result) / 0x10 == 0', '7', F, S],
    ['asFloat(result) / 2 == 3.5', '7', S, S],
    ['result[0] / 2 == 3.5', [7], S, S],
    ['result < 1 / 2', 0.25, S, F],
    ['asInt(result) ** 2 / 2 == 4.5', '3', S, S],
    ['count(result, {# > 1}) / len(result) == 0', [1, 2], F, S],
    ['all(1..3, {# / 4 == 0})', '', F, S],
    ['all(map(result, {# * 2}), {# / 4 > 0})', [1], S, S],
    ['(result == "" ? 1 : 3) / 2 == 0', '', F, S],
    ['1 / asInt(result) > 0', '0', S, E],
    ['1 / result > 0', 0, S, S],
    ['len(result) == 6', '空闲', F, S],
    ['result[0:3] == "空"', '空闲', F, S],
  ])('%s with %j', (successCondition, result, holdfast, bcs) => {
    const phases = DIALECTS.map((dialect) => evaluateConditions({ successCondition, dialect }, result).phase);
    expect(phases).toEqual([holdfast, bcs]);
  });
});

describe('JSONPath without matches', () => {
  const document = { players: [], none: null, map: {}, count: 1, rooms: [{ size: 'small' }] };
  const read = (path: string, dialect?: 'BCS') => readJsonPath(parseJsonPath(path), document, dialect);

  it.each([
    ...['{.players[*].id}', '{.none[*].id}', '{.none[0]}', '{.map.*}', '{.players[0:]}'],
    ...['{.rooms[?(@.size=="large")].id}', '{.players[?(@.id)]}', '{range .players[*]}x{end}'],
  ])('%s is empty only in the BCS dialect', (path) => {
    expect(read(path, 'BCS')).toBe('');
    expect(() => read(path)).toThrow('finds nothing');
  });

  it.each([
    ...['{.playres[*].id}', '{.rooms[*].id}', '{.players[0]}', '{.none.id}'],
    ...['{.count[*]}', '{.count[0:]}', '{.none[?(@.id)]}', '{..id}'],
  ])('%s is an error in the BCS dialect too', (path) => {
    expect(() => read(path, 'BCS')).toThrow(JsonPathError);
  });
});
