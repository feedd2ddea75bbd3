/**
 * Finds out whether a metric's conditions take `result` for a list. Other conditions get the matches of a JSONPath as one
 * string, which is what the manifests of the BCS operators expect.
 */
import { CONDITION_VARIABLES, type Conditions } from './condition.ts';
import { parseExpression } from './expression/parser.ts';
import type { Expression } from './expression/syntax.ts';

interface ResultUse {
  readsItems: boolean;
  /** The conditions compare `len(result)` with something other than 0, which would suit a string as well. */
  needsCount: boolean;
  /** The conditions ask whether there are matches, or how many, and do not go through them. */
  isCounted: boolean;
}

export function findResultUse({ successCondition, failureCondition, dialect }: Conditions): ResultUse {
  const sources = [successCondition, failureCondition].flatMap((source) => source || []);
  const nodes = listNodes(sources.map((source) => parseExpression(source, CONDITION_VARIABLES)));
  const operandsWith = (isSubject: (node: Expression) => boolean): Expression[] =>
    nodes.flatMap((node) => {
      if (node.type !== 'binary') return [];
      return isSubject(node.left) ? [node.right] : isSubject(node.right) ? [node.left] : [];
    });
  const [values, lengths] = [operandsWith(isResult), operandsWith(isLength)];
  const readsItems = nodes.some(isListAccess);
  const needsCount = dialect !== 'BCS' && lengths.some((other) => other.type !== 'literal' || other.value !== 0);
  return { readsItems, needsCount, isCounted: !readsItems && (lengths.length > 0 || values.some(isEmptyText)) };
}

const isResult = (node: Expression | undefined): boolean =>
  node?.type === 'name' || (node?.type === 'slice' && isResult(node.target));
const isLength = (node: Expression): boolean =>
  node.type === 'call' && node.name === 'len' && isResult(node.arguments[0]);
const isEmptyText = (node: Expression): boolean => node.type === 'literal' && node.value === '';

/** Each of these is an error for a string. */
function isListAccess(node: Expression): boolean {
  if (node.type === 'binary') return node.operator === 'in' && isResult(node.right);
  return (node.type === 'iteration' && isResult(node.list)) || (node.type === 'index' && isResult(node.target));
}

function listNodes(tree: unknown): Expression[] {
  if (typeof tree !== 'object' || tree === null) return [];
  return [...(Array.isArray(tree) ? [] : [tree as Expression]), ...Object.values(tree).flatMap(listNodes)];
}
