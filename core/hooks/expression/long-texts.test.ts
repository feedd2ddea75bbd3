/** String operations must run in linear time on inputs as large as a response body. */
import { expect, it } from 'vitest';
import { parseDurationMs } from '../duration.ts';
import { evaluate } from './evaluator.ts';
import { parseExpression } from './parser.ts';

const run = (source: string, result: string) => evaluate(parseExpression(source, ['result']), { result });

// A quadratic implementation would take hours.
it.each<[string, string, string]>([
  ['asInt', 'digits', `${'1'.repeat(1_000_000)}x`],
  ['asFloat', 'digits', `-${'1'.repeat(1_000_000)}e`],
  ['asFloat', 'decimals', `0.${'1'.repeat(1_000_000)}x`],
])('%s rejects a long invalid string of %s', (name, _title, text) => {
  expect(() => run(`${name}(result) > 0`, text)).toThrow(/cannot read a string of \d+ characters/);
});

it('parses a number with a million digits', () => {
  expect(run('asFloat(result) > 1', '1'.repeat(1_000_000))).toBe(true);
  expect(run('asFloat(result) < 1', `0.${'1'.repeat(1_000_000)}`)).toBe(true);
});

it('rejects a long duration without a unit', () => {
  expect(parseDurationMs('1'.repeat(1_000_000))).toBeUndefined();
});

it('searches a repetitive string for a repetitive substring', () => {
  const part = `${'a'.repeat(300)}b${'a'.repeat(3_600)}`;
  expect(run(`result contains "${part}"`, 'a'.repeat(1_000_000))).toBe(false);
});
