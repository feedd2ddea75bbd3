/** Built-in functions. Each returns a value or an error message that omits the input. The evaluator adds the column. */

import type { Value } from './syntax.ts';

type Outcome = { value: Value } | { problem: string };
type LanguageFunction = (first: Value, second: Value) => Outcome;

const INTEGER = /^[+-]?\d+$/;
// Keep this regex unambiguous. Backtracking over a million digits would take hours.
const DECIMAL = /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:[eE][+-]?\d+)?$/;
const INFINITY = /^[+-]?inf(?:inity)?$/i;

const FUNCTIONS: ReadonlyMap<string, { arity: number; call: LanguageFunction }> = new Map([
  ['asInt', { arity: 1, call: asInt }],
  ['asFloat', { arity: 1, call: asFloat }],
  ['len', { arity: 1, call: length }],
  ['isNaN', { arity: 1, call: numberPredicate('isNaN', Number.isNaN) }],
  ['isInf', { arity: 1, call: numberPredicate('isInf', (value) => Math.abs(value) === Number.POSITIVE_INFINITY) }],
  ['isNil', { arity: 1, call: (value: Value) => ({ value: value === null }) }],
  ['default', { arity: 2, call: (value: Value, fallback: Value) => ({ value: value ?? fallback }) }],
]);

export const FUNCTION_ARITIES: ReadonlyMap<string, number> = new Map(
  [...FUNCTIONS].map(([name, { arity }]) => [name, arity]),
);

/** Returns a `problem` if the function is unknown or the call fails. */
export function callFunction(name: string, [first = null, second = null]: readonly Value[]): Outcome {
  return FUNCTIONS.get(name)?.call(first, second) ?? { problem: `there is no function ${name}` };
}

/** Describes the type of a value for error messages. */
export function typeName(value: Value): string {
  if (value === null) return 'nil';
  if (Array.isArray(value)) return 'a list';
  if (typeof value === 'object') return 'an object';
  return `a ${typeof value}`;
}

function asInt(argument: Value): Outcome {
  if (typeof argument === 'number') return toSafeInteger(Math.trunc(argument));
  if (typeof argument !== 'string') return { problem: `asInt cannot convert ${typeName(argument)}` };
  if (INTEGER.test(argument)) return toSafeInteger(Number(argument));
  const hint = DECIMAL.test(argument) ? ', use asFloat' : '';
  return { problem: `asInt cannot read ${describeString(argument)} as a whole number${hint}` };
}

/** Rejects integers beyond 2^53, where distinct values would compare equal. */
function toSafeInteger(value: number): Outcome {
  if (Number.isSafeInteger(value)) return { value: value + 0 };
  return { problem: 'asInt cannot represent a number this large exactly, use asFloat' };
}

function asFloat(argument: Value): Outcome {
  if (typeof argument === 'number') return { value: argument };
  if (typeof argument !== 'string') return { problem: `asFloat cannot convert ${typeName(argument)}` };
  if (DECIMAL.test(argument)) return { value: Number(argument) };
  if (INFINITY.test(argument)) return { value: argument.startsWith('-') ? -Infinity : Infinity };
  if (/^nan$/i.test(argument)) return { value: Number.NaN };
  return { problem: `asFloat cannot read ${describeString(argument)} as a number` };
}

/** Counts the code points of a string, the items of a list or the keys of an object. */
function length(argument: Value): Outcome {
  if (typeof argument === 'string') return { value: countCharacters(argument) };
  if (Array.isArray(argument)) return { value: argument.length };
  if (argument !== null && typeof argument === 'object') return { value: Object.keys(argument).length };
  return { problem: `len cannot measure ${typeName(argument)}` };
}

function countCharacters(text: string): number {
  let count = 0;
  for (const _character of text) count += 1;
  return count;
}

function numberPredicate(name: string, test: (value: number) => boolean): LanguageFunction {
  return (value) =>
    typeof value === 'number'
      ? { value: test(value) }
      : { problem: `${name} needs a number, not ${typeName(value)}, use asFloat` };
}

/** Describes a string by length only, because measured text must not reach workflow histories. */
function describeString(text: string): string {
  if (text === '') return 'an empty string';
  return text.length === 1 ? 'a string of 1 character' : `a string of ${countCharacters(text)} characters`;
}
