/** Member access, indexing, slices and ranges. Reads only own properties. */

import type { OperatorContext } from './budget.ts';
import { EvaluationError } from './errors.ts';
import { typeName } from './functions.ts';
import { LIMITS, type Value } from './syntax.ts';
import { sliceBytes } from './utf8.ts';

/** Returns an own property. A missing key yields nil, as in the BCS operators. */
export function getProperty(target: Value, key: string, column: number): Value {
  return getMember(target, key, key, column);
}

/** `label` replaces the key in errors, because a computed key may contain measured data. */
function getMember(target: Value, key: string, label: string, column: number): Value {
  if (target === null || typeof target !== 'object' || Array.isArray(target)) {
    throw new EvaluationError(`${typeName(target)} has no member ${label}`, column);
  }
  return (Object.hasOwn(target, key) ? target[key] : undefined) ?? null;
}

/**
 * `list[0]`, `list[-1]` (from the end) or `object["key"]`. An out-of-range index is an error, so missing data cannot
 * pass a check.
 */
export function getItem(target: Value, index: Value, column: number): Value {
  if (!Array.isArray(target)) {
    if (typeof index === 'string') return getMember(target, index, 'of that name', column);
    throw new EvaluationError(`${typeName(target)} cannot be indexed with ${typeName(index)}`, column);
  }
  if (typeof index !== 'number' || !Number.isInteger(index)) {
    throw new EvaluationError(`a list is indexed with a whole number, not ${typeName(index)}`, column);
  }
  const value = target[index < 0 ? target.length + index : index];
  if (value === undefined) {
    throw new EvaluationError(`index out of range for a list of length ${target.length}`, column);
  }
  return value;
}

/** `target[from:to]` for a list or string. Bounds are clamped, and negative bounds count from the end. */
export function slice(target: Value, from: Value, to: Value, { budget, column, dialect }: OperatorContext): Value {
  const [first, last] = [bound(from, 0, column), bound(to, Number.MAX_SAFE_INTEGER, column)];
  if (Array.isArray(target)) {
    const part = target.slice(first, last);
    budget.spend(part.length, column);
    return part;
  }
  if (typeof target !== 'string') throw new EvaluationError(`${typeName(target)} cannot be sliced`, column);
  // Slicing by code point converts the whole string to an array, so charge for every character.
  budget.spend(target.length, column);
  return dialect === 'BCS' ? sliceBytes(target, first, last) : Array.from(target).slice(first, last).join('');
}

function bound(value: Value, fallback: number, column: number): number {
  if (value === null) return fallback;
  if (typeof value === 'number' && Number.isInteger(value)) return value;
  throw new EvaluationError(`a slice is bounded by whole numbers, not ${typeName(value)}`, column);
}

/** `first..last`, inclusive. Empty if `first` is greater than `last`. */
export function makeRange(first: Value, last: Value, { budget, column }: OperatorContext): number[] {
  const [from, to] = rangeBounds(first, last, column);
  const length = Math.max(to - from + 1, 0);
  if (length > LIMITS.listLength) {
    throw new EvaluationError(`the range has more than ${LIMITS.listLength} numbers`, column);
  }
  budget.spend(length, column);
  return Array.from({ length }, (_, index) => from + index);
}

/** Whether `value` is a number from `first` to `last`. It need not be an integer. */
export function isInRange(value: Value, first: Value, last: Value, column: number): boolean {
  const [from, to] = rangeBounds(first, last, column);
  if (typeof value !== 'number') {
    const hint = typeof value === 'string' ? ', use asInt' : '';
    throw new EvaluationError(`in cannot look for ${typeName(value)} in a range${hint}`, column);
  }
  return value >= from && value <= to;
}

function rangeBounds(first: Value, last: Value, column: number): [number, number] {
  if (Number.isSafeInteger(first) && Number.isSafeInteger(last)) return [first as number, last as number];
  throw new EvaluationError(`a range needs two whole numbers, not ${typeName(first)} and ${typeName(last)}`, column);
}
