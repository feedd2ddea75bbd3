/** Evaluates successCondition and failureCondition against a measured value. */

import type { Dialect, Metric } from '../../crds/metric.ts';
import { describeMissedCondition } from './condition-text.ts';
import { ExpressionError } from './expression/errors.ts';
import { evaluate } from './expression/evaluator.ts';
import { typeName } from './expression/functions.ts';
import { parseExpression } from './expression/parser.ts';
import type { Expression, Value } from './expression/syntax.ts';

/** The variables a condition may use. */
export const CONDITION_VARIABLES: readonly string[] = ['result'];

export interface Assessment {
  phase: 'Successful' | 'Failed' | 'Inconclusive' | 'Error';
  /** Why the measurement did not succeed. It may quote a measured number, but never text. */
  message?: string;
}

export type Conditions = Partial<Pick<Metric, 'name' | 'successCondition' | 'failureCondition' | 'dialect'>>;

/**
 * | given        | true                          | false                     |
 * |--------------|-------------------------------|---------------------------|
 * | none         | Successful                    |                           |
 * | success only | Successful                    | Failed                    |
 * | failure only | Failed                        | Successful                |
 * | both         | failure → Failed, else success → Successful | neither → Inconclusive |
 *
 * A condition that fails to evaluate to a boolean yields Error. With `isSecret`, the message quotes no number either.
 */
export function evaluateConditions(metric: Conditions, result: Value, isSecret = false): Assessment {
  const { name = 'result', successCondition, failureCondition, dialect } = metric;
  const failure = failureCondition ? evaluateCondition(failureCondition, result, dialect) : undefined;
  if (typeof failure === 'string') return { phase: 'Error', message: `failureCondition: ${failure}` };
  const success = successCondition ? evaluateCondition(successCondition, result, dialect) : undefined;
  if (typeof success === 'string') return { phase: 'Error', message: `successCondition: ${success}` };
  const explain = (condition: Evaluated): string =>
    describeMissedCondition({ ...condition, wanted: !condition.isTrue }, { name, result, dialect, isSecret });
  if (failure?.isTrue) return { phase: 'Failed', message: explain(failure) };
  if (success === undefined || success.isTrue) return { phase: 'Successful' };
  if (failure === undefined) return { phase: 'Failed', message: explain(success) };
  return { phase: 'Inconclusive', message: `${explain(success)}; inconclusive, as failureCondition is false too` };
}

interface Evaluated {
  source: string;
  expression: Expression;
  isTrue: boolean;
}

/** A string is an error message. */
function evaluateCondition(source: string, result: Value, dialect: Dialect | undefined): Evaluated | string {
  try {
    const expression = parseExpression(source, CONDITION_VARIABLES);
    const value = evaluate(expression, { result }, dialect);
    return typeof value === 'boolean'
      ? { source, expression, isTrue: value }
      : `expected a boolean, got ${typeName(value)}`;
  } catch (error) {
    if (error instanceof ExpressionError) return error.message;
    throw error;
  }
}
