/** The syntax tree, limits and operators of the expression language. See docs/reference/hooks.md#expressions. */

/** A measured or computed value. `null` is written `nil` in expressions. */
export type Value = number | string | boolean | null | Value[] | { [key: string]: Value };

/**
 * `steps` limits the work of one evaluation, including intermediate lists and strings. `listLength` limits ranges.
 * `textLength` limits string concatenation.
 */
export const LIMITS = {
  sourceLength: 4096,
  depth: 64,
  nodes: 1000,
  steps: 100_000,
  listLength: 10_000,
  textLength: 2_097_152,
} as const;

type UnaryOperator = '!' | '-' | '+';

export type BinaryOperator =
  | 'and'
  | 'or'
  | '=='
  | '!='
  | '<'
  | '<='
  | '>'
  | '>='
  | 'in'
  | 'contains'
  | 'startsWith'
  | 'endsWith'
  | 'matches'
  | '..'
  | '+'
  | '-'
  | '*'
  | '/'
  | '%'
  | '**'
  | '??';

/** Functions that take a list and a predicate. */
export type Iteration = 'all' | 'any' | 'one' | 'none' | 'filter' | 'map' | 'count';

export const ITERATIONS: ReadonlySet<string> = new Set<Iteration>([
  'all',
  'any',
  'one',
  'none',
  'filter',
  'map',
  'count',
]);

/** A syntax tree node. Errors are reported at `column`, which for an operator is the position of the operator token. */
export type Expression =
  /** `isInteger` is set for `2` but not for `2.0`. */
  | { type: 'literal'; value: number | string | boolean | null; isInteger?: boolean; column: number }
  | { type: 'list'; items: Expression[]; column: number }
  | { type: 'object'; entries: [key: Expression, value: Expression][]; column: number }
  | { type: 'name'; name: string; column: number }
  /** `#`: the current item of the innermost predicate. */
  | { type: 'element'; column: number }
  | { type: 'unary'; operator: UnaryOperator; operand: Expression; column: number }
  | { type: 'binary'; operator: BinaryOperator; left: Expression; right: Expression; column: number }
  | { type: 'conditional'; test: Expression; then: Expression; otherwise: Expression; column: number }
  /** `isOptional` means `?.`, which yields nil for a nil target. */
  | { type: 'member'; target: Expression; key: string; isOptional: boolean; column: number }
  | { type: 'index'; target: Expression; index: Expression; column: number }
  | { type: 'slice'; target: Expression; from?: Expression; to?: Expression; column: number }
  | { type: 'call'; name: string; arguments: Expression[]; column: number }
  | { type: 'iteration'; name: Iteration; list: Expression; predicate: Expression; column: number };

/** Operator precedence. Higher binds tighter. */
export const BINDING_POWERS: ReadonlyMap<string, number> = new Map<BinaryOperator, number>([
  ['or', 10],
  ['and', 15],
  ['==', 20],
  ['!=', 20],
  ['<', 20],
  ['<=', 20],
  ['>', 20],
  ['>=', 20],
  ['in', 20],
  ['contains', 20],
  ['startsWith', 20],
  ['endsWith', 20],
  ['matches', 20],
  ['..', 25],
  ['+', 30],
  ['-', 30],
  ['*', 60],
  ['/', 60],
  ['%', 60],
  ['**', 70],
  ['??', 110],
]);

/** Operators that accept a `not` prefix, as in `x not in list`. */
export const NEGATABLE: ReadonlySet<string> = new Set(['in', 'contains', 'startsWith', 'endsWith', 'matches']);

/** `a ? b : c` has the lowest precedence. */
export const CONDITIONAL_POWER = 5;

/**
 * `not` applies to a whole comparison (`not result == "x"`), while `!` applies to one operand. For booleans both parses
 * of `not a == b` agree, so conditions that the BCS operators accept keep their meaning.
 */
export const NOT_POWER = 17;

/**
 * Unary `!`, `-` and `+` bind tighter than all binary operators except `??`. `-2 ** 2` is 4, as in the BCS operators.
 */
export const SIGN_POWER = 100;
