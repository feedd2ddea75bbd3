/**
 * The BCS operators distinguish integers from floats, and every number here is a float. Measured numbers are floats
 * under BCS too, so the syntax tree shows which values are integers.
 */

import type { Expression } from './syntax.ts';

const INTEGER_OPERATORS: ReadonlySet<string> = new Set(['+', '-', '*', '/', '%']);

/**
 * True if `node` is an integer, or a list or object of integers. `isItemInteger` tells this for `#`. A mix of integers
 * and floats counts as floats.
 */
export function isIntegerTyped(node: Expression, isItemInteger: boolean): boolean {
  const check = (each: Expression): boolean => isIntegerTyped(each, isItemInteger);
  switch (node.type) {
    case 'literal':
      return node.isInteger === true;
    case 'name':
      return false;
    case 'element':
      return isItemInteger;
    case 'list':
      return node.items.every(check);
    case 'object':
      return node.entries.every(([, value]) => check(value));
    case 'unary':
      return check(node.operand);
    case 'binary':
      return node.operator === '..' || (INTEGER_OPERATORS.has(node.operator) && check(node.left) && check(node.right));
    case 'conditional':
      return check(node.then) && check(node.otherwise);
    case 'member':
    case 'index':
    case 'slice':
      return check(node.target);
    case 'call':
      return node.name === 'asInt' || node.name === 'len';
    case 'iteration':
      if (node.name === 'map') return isIntegerTyped(node.predicate, check(node.list));
      return node.name === 'count' || (node.name === 'filter' && check(node.list));
  }
}

/** True for arithmetic on integer literals, such as `-1` or `60 * 5`. */
export function isIntegerConstant(node: Expression): boolean {
  if (node.type === 'unary') return isIntegerConstant(node.operand);
  if (node.type !== 'binary') return node.type === 'literal' && node.isInteger === true;
  return INTEGER_OPERATORS.has(node.operator) && isIntegerConstant(node.left) && isIntegerConstant(node.right);
}
