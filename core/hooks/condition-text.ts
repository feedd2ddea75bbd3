/**
 * Says why a measurement missed a condition. These messages reach events, statuses and workflow histories, so the only
 * part of a response that they may quote is a number.
 */
import type { Dialect } from '../../crds/metric.ts';
import { evaluate } from './expression/evaluator.ts';
import { callFunction } from './expression/functions.ts';
import type { BinaryOperator, Expression, Value } from './expression/syntax.ts';

export interface Measured {
  /** The metric's name, with which each message starts. */
  name: string;
  result: Value;
  dialect?: Dialect;
  /** Set if even a number must not be quoted. */
  isSecret?: boolean;
}

export interface MissedCondition {
  source: string;
  expression: Expression;
  /** True for a successCondition, and false for a failureCondition. */
  wanted: boolean;
}

/** What the value must be for the comparison to be true, and for it to be false. */
const REQUIREMENTS: Partial<Record<BinaryOperator, [whenTrue: string, whenFalse: string]>> = {
  '<': ['be below', 'be at least'],
  '<=': ['be at most', 'be above'],
  '>': ['be above', 'be at most'],
  '>=': ['be at least', 'be below'],
  '==': ['be', 'not be'],
  '!=': ['not be', 'be'],
};
const MIRRORED: Partial<Record<BinaryOperator, BinaryOperator>> = { '<': '>', '<=': '>=', '>': '<', '>=': '<=' };
const SIGNIFICANT_DIGITS = 4;
const MAX_LISTED_NUMBERS = 5;

/** Such as `error-rate is 7.3, must be below 1.5`. The condition must have evaluated to the opposite of `wanted`. */
export function describeMissedCondition({ source, expression, wanted }: MissedCondition, measured: Measured): string {
  const { name, result, isSecret } = measured;
  const comparison = isSecret
    ? undefined
    : describeComparison(findCulprit(expression, wanted, measured), wanted, measured);
  if (comparison !== undefined) return comparison;
  const numbers = isSecret ? undefined : formatNumbers(result);
  const condition = `\`${source.trim().replace(/\s+/g, ' ')}\``;
  if (numbers !== undefined) return `${name} is ${numbers}, must ${wanted ? '' : 'not '}satisfy ${condition}`;
  return `${name} ${wanted ? 'does not satisfy' : 'meets the failureCondition'} ${condition}`;
}

/** These messages are whole sentences, while a provider's message needs the metric's name before it. */
export const startsWithMetric = (name: string, message: string): boolean =>
  [' is ', ' does not satisfy ', ' meets the '].some((verb) => message.startsWith(`${name}${verb}`));

const evaluateNode = (node: Expression, { result, dialect }: Measured): Value => evaluate(node, { result }, dialect);

/** Of operands that must all have the wanted value, the first that lacks it. The condition has evaluated it too. */
function findCulprit(node: Expression, wanted: boolean, measured: Measured): Expression {
  if (node.type !== 'binary' || node.operator !== (wanted ? 'and' : 'or')) return node;
  return findCulprit(evaluateNode(node.left, measured) === wanted ? node.right : node.left, wanted, measured);
}

/** Undefined unless the node compares the result with a number. */
function describeComparison(node: Expression, wanted: boolean, measured: Measured): string | undefined {
  if (node.type !== 'binary') return undefined;
  const [subject, operator, other] = isResult(node.left)
    ? [node.left, node.operator, node.right]
    : [node.right, MIRRORED[node.operator] ?? node.operator, node.left];
  const requirement = REQUIREMENTS[operator]?.[wanted ? 0 : 1];
  if (requirement === undefined || !isResult(subject) || !isLiteral(other)) return undefined;
  const [value, limit] = [subject, other].map((each) => toNumber(evaluateNode(each, measured)));
  // `result == "0"` compares text, which can differ although the numbers are equal.
  if (
    value === undefined ||
    limit === undefined ||
    (value === limit && other.type === 'literal' && other.value !== limit)
  )
    return undefined;
  // Rounding must not move the value onto the limit or past it.
  const isRoundable = Math.sign(round(value) - limit) === Math.sign(value - limit);
  return `${measured.name} is ${isRoundable ? round(value) : value}, must ${requirement} ${limit}`;
}

/** `result` or `result[0]`, perhaps converted to a number. */
function isResult(node: Expression | undefined): boolean {
  if (node?.type === 'call') return (node.name === 'asInt' || node.name === 'asFloat') && isResult(node.arguments[0]);
  if (node?.type === 'index')
    return node.target.type === 'name' && node.index.type === 'literal' && node.index.value === 0;
  return node?.type === 'name';
}

const isLiteral = (node: Expression): boolean => (node.type === 'unary' ? node.operand : node).type === 'literal';

function toNumber(value: Value): number | undefined {
  const outcome = callFunction('asFloat', [value]);
  return 'value' in outcome ? Number(outcome.value) : undefined;
}

function round(value: number): number {
  if (Number.isInteger(value)) return value;
  return Math.abs(value) >= 10 ** SIGNIFICANT_DIGITS
    ? Math.round(value)
    : Number(value.toPrecision(SIGNIFICANT_DIGITS));
}

/** Undefined unless the result is a number or a short list of numbers. */
function formatNumbers(result: Value): string | undefined {
  const items = Array.isArray(result) ? result : [result];
  if (items.length > MAX_LISTED_NUMBERS) return undefined;
  const numbers = items.map(toNumber);
  if (numbers.includes(undefined)) return undefined;
  return numbers.length === 1 ? String(numbers[0]) : `[${numbers.join(', ')}]`;
}
