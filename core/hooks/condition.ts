/** Evaluates successCondition and failureCondition against a measured value. */

import type { Dialect, Metric } from '../../crds/metric.ts';
import { ExpressionError } from './expression/errors.ts';
import { evaluate } from './expression/evaluator.ts';
import { typeName } from './expression/functions.ts';
import { parseExpression } from './expression/parser.ts';
import type { Value } from './expression/syntax.ts';

/** The variables a condition may use. */
export const CONDITION_VARIABLES: readonly string[] = ['result'];

export interface Assessment {
  phase: 'Successful' | 'Failed' | 'Inconclusive' | 'Error';
  /** Why the measurement did not succeed. Never includes the measured value. */
  message?: string;
}

type Conditions = Pick<Metric, 'successCondition' | 'failureCondition' | 'dialect'>;

/**
 * | given        | true                          | false                     |
 * |--------------|-------------------------------|---------------------------|
 * | none         | Successful                    |                           |
 * | success only | Successful                    | Failed                    |
 * | failure only | Failed                        | Successful                |
 * | both         | failure → Failed, else success → Successful | neither → Inconclusive |
 *
 * A condition that fails to evaluate to a boolean yields Error.
 */
export function evaluateConditions(conditions: Conditions, result: Value): Assessment {
  const { successCondition, failureCondition, dialect } = conditions;
  const failed = failureCondition ? evaluateCondition(failureCondition, result, dialect) : undefined;
  if (typeof failed === 'string') return { phase: 'Error', message: `failureCondition: ${failed}` };
  const succeeded = successCondition ? evaluateCondition(successCondition, result, dialect) : undefined;
  if (typeof succeeded === 'string') return { phase: 'Error', message: `successCondition: ${succeeded}` };
  if (failed === true) return { phase: 'Failed', message: 'failureCondition holds' };
  if (succeeded !== false) return { phase: 'Successful' };
  if (failed === undefined) return { phase: 'Failed', message: 'successCondition does not hold' };
  return { phase: 'Inconclusive', message: 'neither successCondition nor failureCondition holds' };
}

/** Returns the boolean result, or an error message. */
function evaluateCondition(source: string, result: Value, dialect: Dialect | undefined): boolean | string {
  try {
    const value = evaluate(parseExpression(source, CONDITION_VARIABLES), { result }, dialect);
    return typeof value === 'boolean' ? value : `expected a boolean, got ${typeName(value)}`;
  } catch (error) {
    if (error instanceof ExpressionError) return error.message;
    throw error;
  }
}
