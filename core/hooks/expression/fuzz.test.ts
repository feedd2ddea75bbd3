/** Checks that any expression yields plain data or an ExpressionError, with bounded work. */
import { describe, expect, it } from 'vitest';
import { Random } from '../../../test/model/random.ts';
import { ExpressionError } from './errors.ts';
import { evaluate } from './evaluator.ts';
import { parseExpression } from './parser.ts';
import type { Value } from './syntax.ts';

const RESULTS: readonly Value[] = [
  ...['45', 'abc', '', 12, Number.NaN, true, null],
  ...[[], [1, 2, 3], ['a', 'b'], { a: { b: [1] }, name: 'x' }, [{ name: 'a', players: 1 }, { name: 'b' }]],
];

function tryEvaluate(source: string, result: Value): Value | ExpressionError {
  try {
    return evaluate(parseExpression(source, ['result']), { result });
  } catch (error) {
    if (error instanceof ExpressionError) return error;
    throw new Error(source, { cause: error });
  }
}

/** @throws if the outcome is neither plain data nor an error with a valid column. */
function checkOutcome(source: string, outcome: Value | ExpressionError): void {
  if (outcome instanceof ExpressionError) {
    const { column } = outcome;
    if (!(column >= 1 && column <= source.length + 1))
      throw new Error(`${source} reports an out-of-range column: ${column}`);
  } else if (!isData(outcome)) throw new Error(`${source} did not return plain data`);
}

function isData(value: Value): boolean {
  if (Array.isArray(value)) return value.every(isData);
  if (value === null || typeof value !== 'object')
    return ['number', 'string', 'boolean', 'object'].includes(typeof value);
  return Object.getPrototypeOf(value) === Object.prototype && Object.values(value).every(isData);
}

const TOKENS: readonly string[] = [
  ...[
    'result',
    'asInt',
    'len',
    'asFloat',
    'nil',
    'true',
    'false',
    '"a"',
    "'5'",
    '1',
    '.5',
    '3e4',
    'constructor',
    '`a`',
  ],
  ...['and', 'or', 'not', 'in', 'contains', '+', '-', '*', '/', '%', '**', '==', '!=', '<', '>=', '&&', '!', '?', '??'],
  ...[':', '.', ',', '(', ')', '[', ']', ' ', '"', '\\', '{', '}', '#', '__proto__', '\u0000', '😀', '..', '?.'],
  ...['matches', 'all', 'filter', 'map', 'default', 'isNil', '0x1f', 'prototype'],
];

describe('random token sequences', () => {
  it.each([1, 2, 3, 4])('seed %i', (seed) => {
    const random = new Random(seed);
    let succeeded = 0;
    for (let round = 0; round < 8_000; round += 1) {
      const separator = random.chance(0.5) ? ' ' : '';
      const source = Array.from({ length: 1 + random.below(12) }, () => random.pick(TOKENS)).join(separator);
      const outcome = tryEvaluate(source, random.pick(RESULTS) as Value);
      checkOutcome(source, outcome);
      if (!(outcome instanceof ExpressionError)) succeeded += 1;
    }
    expect(succeeded).toBeGreaterThan(50);
  });
});

/** Generates syntactically valid expressions, which may have type errors. */
class ExpressionGenerator {
  readonly #random: Random;

  constructor(random: Random) {
    this.#random = random;
  }

  expression(depth: number, inPredicate = false): string {
    const { write, pick } = this.#tools(depth, inPredicate);
    if (depth === 0)
      return pick(['result', '1', '2.5', '"abc"', '`b+`', 'nil', 'true', inPredicate ? '#' : '[]', '1..5']);
    return pick<() => string>([
      () =>
        `${write()} ${pick(['+', '-', '*', '/', '%', '**', '==', '<', '>=', '??', '..', 'in', 'not in'])} ${write()}`,
      () => `${write()} ${pick(['and', 'or', '&&', 'contains', 'startsWith', 'matches', 'not matches'])} ${write()}`,
      () => `${pick(['not ', '!', '-'])}(${write()})`,
      () => `(${write()} ? ${write()} : ${write()})`,
      () => `(${write()})${pick(['.name', '?.a', '["b"]', '[0]', '[-1]', '[1:]', '[:2]', '.constructor'])}`,
      () => `(${write()})[${write()}]`,
      () => `${pick(['asInt', 'asFloat', 'len', 'isNaN', 'isNil'])}(${write()})`,
      () => `default(${write()}, ${write()})`,
      () => `[${write()}, ${write()}]`,
      () =>
        `${pick(['all', 'any', 'one', 'none', 'filter', 'map', 'count'])}(${write()}, {${this.expression(depth - 1, true)}})`,
    ])();
  }

  #tools(depth: number, inPredicate: boolean) {
    return {
      write: () => this.expression(Math.max(0, depth - 1 - this.#random.below(2)), inPredicate),
      pick: <T>(items: readonly T[]): T => this.#random.pick(items) as T,
    };
  }
}

describe('random well-formed expressions', () => {
  it.each([1, 2, 3, 4])('seed %i', (seed) => {
    const random = new Random(seed);
    const generator = new ExpressionGenerator(random);
    let succeeded = 0;
    for (let round = 0; round < 5_000; round += 1) {
      const source = generator.expression(random.below(5));
      const outcome = tryEvaluate(source, random.pick(RESULTS) as Value);
      checkOutcome(source, outcome);
      if (!(outcome instanceof ExpressionError)) succeeded += 1;
    }
    expect(succeeded).toBeGreaterThan(500);
  });
});

/** Values with recognizable markers in their strings, keys and numbers. */
const MARKED: readonly Value[] = [
  ...['Zq8', 'Zq8(', '(Zq8', '[Zq8', '\\Zq8', '31415926535897932384', '31415926.5', 31415926, -31415926],
  ...[['Zq8', 31415926], { name: 'Zq8', a: 31415926, Zq8: ['Zq8'] }, [{ name: 'Zq8(', players: 31415926 }]],
];

describe('error messages never include measured data', () => {
  it.each([5, 6, 7, 8])('seed %i', (seed) => {
    const random = new Random(seed);
    const generator = new ExpressionGenerator(random);
    let failed = 0;
    for (let round = 0; round < 10_000; round += 1) {
      const outcome = tryEvaluate(generator.expression(1 + random.below(4)), random.pick(MARKED) as Value);
      if (!(outcome instanceof ExpressionError)) continue;
      failed += 1;
      expect(outcome.message).not.toMatch(/Zq8|31415/);
    }
    expect(failed).toBeGreaterThan(5_000);
  });

  it.each<[string, Value]>([
    ['result[0][result[1]]', ['x', 'Zq8']],
    ['1[result]', 'Zq8'],
    ['"a" matches result', '(Zq8'],
    ['result[0][result[1]]', [[1], 31415926]],
    ['1..result', 31415926],
    ['all([result], {#})', 'Zq8'],
  ])('%s', (source, result) => {
    const outcome = tryEvaluate(source, result);
    expect(outcome).toBeInstanceOf(ExpressionError);
    expect((outcome as ExpressionError).message).not.toMatch(/Zq8|31415/);
  });
});

describe('work budget', () => {
  const many: Value = Array.from({ length: 50_000 }, (_, index) => index);
  const long = 'a'.repeat(1_000_000);
  const table: [title: string, source: string, result: Value][] = [
    ['nested iteration', 'map(1..10000, {map(1..10000, {#})})', null],
    ['doubly nested iteration', 'all(1..9999, {all(1..9999, {all(1..9999, {# > 0})})})', null],
    ['repeated range allocation', 'all(1..10000, {len(1..10000) > 0})', null],
    ['repeated list slicing', 'all(result, {len(result[1:]) > 0})', many],
    ['repeated list comparison', 'all(result, {result == result})', many],
    ['repeated string search', 'all(1..10000, {result not contains "b"})', long],
    ['repeated string comparison', 'all(1..10000, {result == result + ""})', long],
    ['repeated len of a string', 'all(1..10000, {len(result) > 0})', long],
    ['repeated concatenation', 'all(1..10000, {result + result != ""})', long],
    ['repeated string slicing', 'all(1..10000, {result[1:] != ""})', long],
    ['a pattern over a long text', '[result] == [""] or result matches "(a|aa|aaa)+b"', long],
    ['repeated matching', 'all(1..10000, {result matches "(a+)+$"})', 'a'.repeat(500)],
    [
      'repeated matching of computed patterns',
      'all(map(1..10000, {["(a{500})?" + "x"][0]}), {result matches #})',
      long,
    ],
    ['quadratic list search', 'all(result, {# in result or true})', many],
  ];
  it.each(table)('aborts %s', (_title, source, result) => {
    const outcome = tryEvaluate(source, result);
    expect(outcome).toBeInstanceOf(ExpressionError);
    expect((outcome as ExpressionError).message).toMatch(/too many steps|too long/);
  });

  it('allows typical expressions on large inputs', () => {
    const rooms = Array.from({ length: 5_000 }, (_, index) => ({ name: `room-${index}`, players: index % 7 }));
    expect(tryEvaluate('count(result, {.players == 0 and .name startsWith "room-"}) > 100', rooms)).toBe(true);
    expect(tryEvaluate('result matches "ready"', `${'x'.repeat(500_000)} ready`)).toBe(true);
  });
});

describe('prototypes and globals are unreachable', () => {
  const table: [source: string, result: Value][] = [
    ['result.constructor', { a: 1 }],
    ['result["constructor"]', { a: 1 }],
    ['result.__proto__', { a: 1 }],
    ['result["__proto__"]', { a: 1 }],
    ['result?.prototype', { a: 1 }],
    ['map([result], {.toString})[0]', { a: 1 }],
    ['result.hasOwnProperty', { a: 1 }],
  ];
  it.each(table)('%s is nil', (source, result) => {
    expect(tryEvaluate(source, result)).toBe(null);
  });

  it.each(['result.length', 'result["length"]', '"a".constructor', '(1).toFixed', 'this', 'globalThis', 'arguments'])(
    '%s is rejected',
    (source) => {
      expect(tryEvaluate(source, 'text')).toBeInstanceOf(ExpressionError);
    },
  );

  it('treats an own __proto__ key as data', () => {
    const result = JSON.parse('{"__proto__": {"a": 1}}') as Value;
    expect(tryEvaluate('result["__proto__"].a == 1 and "__proto__" in result', result)).toBe(true);
    expect(tryEvaluate('result.a == nil', result)).toBe(true);
  });
});
