/**
 * Evaluates a syntax tree within a work budget. Reads only own properties of plain data and calls only built-in
 * functions.
 */
import type { Dialect } from '../../../crds/metric.ts';
import { PatternError } from '../pattern/limits.ts';
import { compilePattern, matchesPattern, type Pattern } from '../pattern/pattern.ts';
import { Budget, type OperatorContext } from './budget.ts';
import { EvaluationError } from './errors.ts';
import { callFunction, typeName } from './functions.ts';
import { isIntegerConstant, isIntegerTyped } from './integers.ts';
import { getItem, getProperty, isInRange, slice } from './lists.ts';
import { applyBinary } from './operators.ts';
import type { Expression, Iteration, Value } from './syntax.ts';
import { countBytes } from './utf8.ts';

/** Matcher steps that cost as much as visiting one node. */
const PATTERN_STEPS_PER_STEP = 32;

/** @throws EvaluationError on a type mismatch, missing data or an exceeded limit. */
export function evaluate(
  expression: Expression,
  variables: Readonly<Record<string, Value>>,
  dialect: Dialect = 'Holdfast',
): Value {
  return new Evaluation(variables, dialect).value(expression);
}

type Node<Type extends Expression['type']> = Extract<Expression, { type: Type }>;

interface Item {
  value: Value;
  isInteger: boolean;
}

class Evaluation {
  readonly #variables: Readonly<Record<string, Value>>;
  readonly #dialect: Dialect;
  readonly #budget = new Budget();
  readonly #patterns = new Map<string, Pattern>();
  /** Stack of values bound to `#`, innermost last. */
  readonly #elements: Item[] = [];
  /** A cache, so that a predicate's syntax tree is not analyzed again for each item. */
  readonly #integers = new Map<Expression, boolean>();

  constructor(variables: Readonly<Record<string, Value>>, dialect: Dialect) {
    this.#variables = variables;
    this.#dialect = dialect;
  }

  value(node: Expression): Value {
    this.#budget.spend(1, node.column);
    switch (node.type) {
      case 'literal':
        return node.value;
      case 'list':
        return node.items.map((each) => this.value(each));
      case 'object':
        return this.#object(node);
      case 'name':
        return this.#variable(node.name, node.column);
      case 'element':
        return this.#elements.at(-1)?.value ?? null;
      case 'unary':
        return this.#unary(node);
      case 'binary':
        return this.#binary(node);
      case 'conditional':
        return this.value(this.#boolean(node.test, '?') ? node.then : node.otherwise);
      case 'member':
        return this.#member(node);
      case 'index':
        return getItem(this.value(node.target), this.value(node.index), node.column);
      case 'slice':
        return slice(
          this.value(node.target),
          this.#optional(node.from),
          this.#optional(node.to),
          this.#contextFor(node),
        );
      case 'call':
        return this.#call(node);
      case 'iteration':
        return this.#iteration(node);
    }
  }

  #contextFor({ column }: Expression): OperatorContext {
    return { column, budget: this.#budget, dialect: this.#dialect };
  }

  #object({ entries }: Node<'object'>): Value {
    const pairs = entries.map(([keyNode, valueNode]): [string, Value] => {
      const key = this.value(keyNode);
      if (typeof key !== 'string') throw new EvaluationError(`a key is a string, not ${typeName(key)}`, keyNode.column);
      this.#budget.spendOnText(key.length, keyNode.column);
      return [key, this.value(valueNode)];
    });
    return Object.fromEntries(pairs);
  }

  /** Only the BCS dialect has integers. */
  #isInteger(node: Expression): boolean {
    if (this.#dialect !== 'BCS') return false;
    const isInteger = this.#integers.get(node) ?? isIntegerTyped(node, this.#elements.at(-1)?.isInteger ?? false);
    this.#integers.set(node, isInteger);
    return isInteger;
  }

  #optional(node: Expression | undefined): Value {
    return node === undefined ? null : this.value(node);
  }

  #variable(name: string, column: number): Value {
    const value = Object.hasOwn(this.#variables, name) ? this.#variables[name] : undefined;
    if (value === undefined) throw new EvaluationError(`${name} is not defined`, column);
    return value;
  }

  #unary(node: Node<'unary'>): Value {
    if (node.operator === '!') return !this.#boolean(node.operand, 'not');
    const operand = this.value(node.operand);
    if (typeof operand !== 'number') {
      throw new EvaluationError(`${node.operator} needs a number, not ${typeName(operand)}`, node.column);
    }
    return node.operator === '-' ? -operand : operand;
  }

  #binary(node: Node<'binary'>): Value {
    const { operator, left, right } = node;
    if (operator === 'and') return this.#boolean(left, 'and') && this.#boolean(right, 'and');
    if (operator === 'or') return this.#boolean(left, 'or') || this.#boolean(right, 'or');
    if (operator === '??') return this.value(left) ?? this.value(right);
    if (operator === 'matches') return this.#matches(node);
    if (operator === 'in' && right.type === 'binary' && right.operator === '..') return this.#inRange(left, right);
    const value = applyBinary(operator, this.value(left), this.value(right), this.#contextFor(node));
    if (operator !== '/' || !this.#isInteger(node)) return value;
    if (!Number.isFinite(value)) throw new EvaluationError('an integer is divided by zero', node.column);
    return Math.trunc(value as number) + 0;
  }

  /** As in the BCS operators, a range with constant bounds is an interval, and any other is a list of integers. */
  #inRange(needle: Expression, range: Node<'binary'>): boolean {
    const value = this.value(needle);
    if (!isInRange(value, this.value(range.left), this.value(range.right), range.column)) return false;
    return Number.isInteger(value) || (isIntegerConstant(range.left) && isIntegerConstant(range.right));
  }

  #matches({ left, right, column }: Node<'binary'>): boolean {
    const [text, source] = [this.value(left), this.value(right)];
    if (typeof text !== 'string' || typeof source !== 'string') {
      throw new EvaluationError(`matches needs two strings, not ${typeName(text)} and ${typeName(source)}`, column);
    }
    const pattern = this.#patterns.get(source) ?? this.#compilePattern(source, right.column);
    return matchesPattern(pattern, text, (steps) => this.#budget.spend(steps / PATTERN_STEPS_PER_STEP, column));
  }

  /** Charges for compilation, which also bounds the size of the #patterns cache. */
  #compilePattern(source: string, column: number): Pattern {
    this.#budget.spend(100 + source.length, column);
    try {
      const pattern = compilePattern(source);
      this.#budget.spend(pattern.parts, column);
      this.#patterns.set(source, pattern);
      return pattern;
    } catch (error) {
      // The parser has validated literal patterns, so this one is computed. Its error could leak the measured value.
      if (error instanceof PatternError) throw new EvaluationError('the computed pattern is invalid', column);
      throw error;
    }
  }

  #boolean(node: Expression, operator: string): boolean {
    const value = this.value(node);
    if (typeof value === 'boolean') return value;
    throw new EvaluationError(`${operator} needs true or false, not ${typeName(value)}`, node.column);
  }

  #member({ target, key, isOptional, column }: Node<'member'>): Value {
    const value = this.value(target);
    return isOptional && value === null ? null : getProperty(value, key, column);
  }

  #call(node: Node<'call'>): Value {
    const args = node.arguments.map((each) => this.value(each));
    const [first] = args;
    if (typeof first === 'string') this.#budget.spendOnText(first.length, node.column);
    if (this.#dialect === 'BCS' && node.name === 'len' && typeof first === 'string') return countBytes(first);
    const outcome = callFunction(node.name, args);
    if ('problem' in outcome) throw new EvaluationError(outcome.problem, node.column);
    return outcome.value;
  }

  #iteration(node: Node<'iteration'>): Value {
    const list = this.value(node.list);
    if (!Array.isArray(list)) {
      throw new EvaluationError(`${node.name} needs a list, not ${typeName(list)}`, node.column);
    }
    const { predicate } = node;
    const isInteger = this.#isInteger(node.list);
    const test = (value: Value) => this.#withElement({ value, isInteger }, () => this.#boolean(predicate, node.name));
    const compute = (value: Value) => this.#withElement({ value, isInteger }, () => this.value(predicate));
    return iterate(node.name, list, test, compute);
  }

  #withElement<Result>(element: Item, callback: () => Result): Result {
    this.#elements.push(element);
    const result = callback();
    this.#elements.pop();
    return result;
  }
}

/**
 * Runs a list function that takes a predicate. `test` and `compute` evaluate the predicate for one element. An error in
 * either aborts the evaluation.
 */
function iterate(
  name: Iteration,
  list: readonly Value[],
  test: (element: Value) => boolean,
  compute: (element: Value) => Value,
): Value {
  switch (name) {
    case 'all':
      return list.every(test);
    case 'any':
      return list.some(test);
    case 'none':
      return !list.some(test);
    case 'one':
      return list.filter(test).length === 1;
    case 'filter':
      return list.filter(test);
    case 'map':
      return list.map(compute);
    case 'count':
      return list.filter(test).length;
  }
}
