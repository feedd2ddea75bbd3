/** Binary operators. A type mismatch is an error instead of false, so that `"30" > 5` cannot pass or fail a hook. */

import { containsText } from '../text-search.ts';
import type { OperatorContext } from './budget.ts';
import { EvaluationError } from './errors.ts';
import { typeName } from './functions.ts';
import { makeRange } from './lists.ts';
import { type BinaryOperator, LIMITS, type Value } from './syntax.ts';

/** The evaluator handles the rest: `matches` compiles a pattern, and the other three short-circuit. */
type EagerOperator = Exclude<BinaryOperator, 'and' | 'or' | '??' | 'matches'>;

/** @throws EvaluationError on a type mismatch or an exhausted budget. */
export function applyBinary(operator: EagerOperator, left: Value, right: Value, context: OperatorContext): Value {
  switch (operator) {
    case '==':
      return areEqual(left, right, context);
    case '!=':
      return !areEqual(left, right, context);
    case '<':
    case '<=':
    case '>':
    case '>=':
      return isOrdered(operator, left, right, context);
    case 'in':
      return isIn(left, right, context);
    case 'contains':
    case 'startsWith':
    case 'endsWith':
      return applyTextOperator(operator, left, right, context);
    case '..':
      return makeRange(left, right, context);
    case '+':
      return typeof left === 'string' && typeof right === 'string'
        ? concatenate(left, right, context)
        : applyArithmetic(operator, left, right, context);
    default:
      return applyArithmetic(operator, left, right, context);
  }
}

/** Both operands must have the same type, unless one is nil. */
function areEqual(left: Value, right: Value, context: OperatorContext): boolean {
  if (left === null || right === null) return left === right;
  if (typeName(left) !== typeName(right)) {
    throw new EvaluationError(
      `${typeName(left)} cannot equal ${typeName(right)}${conversionHint(left, right)}`,
      context.column,
    );
  }
  return isDeepEqual(left, right, context);
}

/** Inside lists and objects, values of different types are unequal and cause no error. */
function isDeepEqual(left: Value, right: Value, context: OperatorContext, depth = 0): boolean {
  const { budget, column } = context;
  if (depth > LIMITS.depth) throw new EvaluationError('the values are nested too deeply to be compared', column);
  budget.spend(1, column);
  if (typeof left === 'string' && typeof right === 'string') return isSameText(left, right, context);
  if (left === null || right === null || typeof left !== 'object' || typeof right !== 'object') return left === right;
  if (Array.isArray(left) !== Array.isArray(right)) return false;
  const keys = Object.keys(left);
  budget.spend(keys.length, column);
  if (keys.length !== Object.keys(right).length) return false;
  const [a, b] = [left as Record<string, Value>, right as Record<string, Value>];
  return keys.every(
    (key) => Object.hasOwn(b, key) && isDeepEqual(a[key] as Value, b[key] as Value, context, depth + 1),
  );
}

function isSameText(left: string, right: string, { budget, column }: OperatorContext): boolean {
  if (left.length !== right.length) return false;
  budget.spendOnText(left.length, column);
  return left === right;
}

function isOrdered(operator: '<' | '<=' | '>' | '>=', left: Value, right: Value, context: OperatorContext): boolean {
  const areNumbers = typeof left === 'number' && typeof right === 'number';
  const areStrings = typeof left === 'string' && typeof right === 'string';
  if (!areNumbers && !areStrings) {
    const pair = `${typeName(left)} with ${typeName(right)}`;
    throw new EvaluationError(`${operator} cannot compare ${pair}${conversionHint(left, right)}`, context.column);
  }
  if (areStrings) context.budget.spendOnText(Math.min(left.length, right.length), context.column);
  switch (operator) {
    case '<':
      return left < right;
    case '<=':
      return left <= right;
    case '>':
      return left > right;
    case '>=':
      return left >= right;
  }
}

/** Most type errors come from using a measured string as a number. */
function conversionHint(left: Value, right: Value): string {
  const types = new Set([typeof left, typeof right]);
  return types.has('string') && types.has('number') ? ', use asInt or asFloat' : '';
}

function isIn(needle: Value, haystack: Value, context: OperatorContext): boolean {
  if (Array.isArray(haystack)) return haystack.some((candidate) => isDeepEqual(candidate, needle, context));
  if (haystack !== null && typeof haystack === 'object' && typeof needle === 'string') {
    return Object.hasOwn(haystack, needle);
  }
  const pair = `${typeName(needle)} in ${typeName(haystack)}`;
  const hint = typeof haystack === 'string' && typeof needle === 'string' ? ', use contains' : '';
  throw new EvaluationError(`in cannot look for ${pair}${hint}`, context.column);
}

type TextOperator = 'contains' | 'startsWith' | 'endsWith';

function applyTextOperator(
  operator: TextOperator,
  left: Value,
  right: Value,
  { budget, column }: OperatorContext,
): boolean {
  if (typeof left !== 'string' || typeof right !== 'string') {
    throw new EvaluationError(`${operator} needs two strings, not ${typeName(left)} and ${typeName(right)}`, column);
  }
  budget.spendOnText(operator === 'contains' ? left.length + right.length : right.length, column);
  switch (operator) {
    case 'contains':
      return containsText(left, right);
    case 'startsWith':
      return left.startsWith(right);
    case 'endsWith':
      return left.endsWith(right);
  }
}

function concatenate(left: string, right: string, { budget, column }: OperatorContext): string {
  const length = left.length + right.length;
  if (length > LIMITS.textLength) throw new EvaluationError('the concatenated string is too long', column);
  budget.spendOnText(length, column);
  return left + right;
}

type Arithmetic = '+' | '-' | '*' | '/' | '%' | '**';

function applyArithmetic(operator: Arithmetic, left: Value, right: Value, { column }: OperatorContext): number {
  if (typeof left !== 'number' || typeof right !== 'number') {
    const pair = `${typeName(left)} and ${typeName(right)}`;
    throw new EvaluationError(`${operator} cannot compute with ${pair}${conversionHint(left, right)}`, column);
  }
  switch (operator) {
    case '+':
      return left + right;
    case '-':
      return left - right;
    case '*':
      return left * right;
    case '/':
      return left / right;
    case '%':
      return remainder(left, right, column);
    case '**':
      return left ** right;
  }
}

/** Remainder by zero is an error. Division by zero yields infinity, as in Prometheus. */
function remainder(left: number, right: number, column: number): number {
  if (right === 0 || !Number.isInteger(left) || !Number.isInteger(right)) {
    throw new EvaluationError('% needs two whole numbers, the second not zero', column);
  }
  return left % right;
}
