/** A Pratt parser for conditions. Rejects undefined variables and functions. */

import { PATTERN_LIMITS, PatternError } from '../pattern/limits.ts';
import { compilePattern, type Pattern } from '../pattern/pattern.ts';
import { ExpressionSyntaxError } from './errors.ts';
import { FUNCTION_ARITIES } from './functions.ts';
import {
  BINDING_POWERS,
  type BinaryOperator,
  CONDITIONAL_POWER,
  type Expression,
  ITERATIONS,
  type Iteration,
  LIMITS,
  NEGATABLE,
  NOT_POWER,
  SIGN_POWER,
} from './syntax.ts';
import { TokenStream } from './token-stream.ts';
import { tokenize } from './tokens.ts';

const CONSTANTS: ReadonlyMap<string, boolean | null> = new Map([
  ['true', true],
  ['false', false],
  ['nil', null],
]);

/**
 * Parses `source`, which may reference only `variables`.
 * @throws ExpressionSyntaxError
 */
export function parseExpression(source: string, variables: readonly string[]): Expression {
  const parser = new Parser(new TokenStream(tokenize(source)), new Set(variables));
  return parser.parseWhole();
}

class Parser {
  readonly #tokens: TokenStream;
  readonly #variables: ReadonlySet<string>;
  #depth = 0;
  #nodes = 0;
  #patternParts = 0;
  /** `#` is valid only inside a predicate. */
  #predicateDepth = 0;

  constructor(tokens: TokenStream, variables: ReadonlySet<string>) {
    this.#tokens = tokens;
    this.#variables = variables;
  }

  parseWhole(): Expression {
    if (this.#tokens.peek().type === 'end') throw new ExpressionSyntaxError('the expression is empty', 1);
    const expression = this.#parse(0);
    if (this.#tokens.peek().type !== 'end') throw this.#tokens.unexpected();
    return expression;
  }

  /** Parses an expression whose operators all bind tighter than `power`. */
  #parse(power: number): Expression {
    this.#depth += 1;
    if (this.#depth > LIMITS.depth) {
      throw new ExpressionSyntaxError(
        `the expression is nested deeper than ${LIMITS.depth}`,
        this.#tokens.peek().column,
      );
    }
    let left = this.#parsePrefix();
    while (true) {
      const next = this.#parseInfix(left, power);
      if (next === undefined) break;
      left = next;
    }
    this.#depth -= 1;
    return left;
  }

  #parsePrefix(): Expression {
    const token = this.#tokens.next();
    const { column } = token;
    if (token.type === 'number' || token.type === 'string') {
      const isInteger = token.type === 'number' && token.isInteger;
      return this.#node({ type: 'literal', value: token.value, isInteger, column });
    }
    if (token.type === 'name') return this.#parseName(token.value, column);
    const parsed = token.type === 'operator' ? this.#parsePrefixOperator(token.value, column) : undefined;
    if (parsed !== undefined) return parsed;
    this.#tokens.back();
    throw this.#tokens.unexpected();
  }

  #parsePrefixOperator(operator: string, column: number): Expression | undefined {
    switch (operator) {
      case '(':
        return this.#parseGroup();
      case '[':
        return this.#node({ type: 'list', items: this.#parseItems(']'), column });
      case '{':
        return this.#parseObject(column);
      case 'not':
        return this.#node({ type: 'unary', operator: '!', operand: this.#parse(NOT_POWER), column });
      case '!':
      case '-':
      case '+':
        return this.#node({ type: 'unary', operator, operand: this.#parse(SIGN_POWER), column });
      case '#':
        return this.#element(column);
      case '.':
        this.#tokens.back();
        return this.#parseAccess(this.#element(column));
      default:
        return undefined;
    }
  }

  /** The current item: `#`, or the implicit target of a leading dot. */
  #element(column: number): Expression {
    if (this.#predicateDepth === 0) {
      throw new ExpressionSyntaxError(
        'the current item is referenced outside the predicate of all, any, filter …',
        column,
      );
    }
    return this.#node({ type: 'element', column });
  }

  #parseName(name: string, column: number): Expression {
    const constant = CONSTANTS.get(name);
    if (constant !== undefined) return this.#node({ type: 'literal', value: constant, column });
    if (this.#tokens.accept('(')) return this.#parseCall(name, column);
    if (!this.#variables.has(name)) {
      const known = [...this.#variables].join(', ');
      throw new ExpressionSyntaxError(`${name} is not defined, only ${known} is`, column);
    }
    return this.#node({ type: 'name', name, column });
  }

  #parseCall(name: string, column: number): Expression {
    if (ITERATIONS.has(name)) return this.#parseIteration(name as Iteration, column);
    const arity = FUNCTION_ARITIES.get(name);
    if (arity === undefined) {
      const known = [...FUNCTION_ARITIES.keys(), ...ITERATIONS].join(', ');
      throw new ExpressionSyntaxError(`there is no function ${name}, only ${known}`, column);
    }
    const args = this.#parseItems(')');
    if (args.length !== arity) {
      const expected = arity === 1 ? '1 argument' : `${arity} arguments`;
      throw new ExpressionSyntaxError(`${name} takes ${expected}, not ${args.length}`, column);
    }
    return this.#node({ type: 'call', name, arguments: args, column });
  }

  /** `all(list, {# > 1})`. The braces are optional. */
  #parseIteration(name: Iteration, column: number): Expression {
    if (this.#tokens.accept(')')) throw new ExpressionSyntaxError(`${name} takes a list and a predicate`, column);
    const list = this.#parse(0);
    if (!this.#tokens.accept(','))
      throw this.#tokens.unexpected(`${name} takes a list and a predicate, a comma is missing`);
    const isBraced = this.#tokens.accept('{');
    this.#predicateDepth += 1;
    const predicate = this.#parse(0);
    this.#predicateDepth -= 1;
    if (isBraced) this.#tokens.expect('}');
    this.#tokens.expect(')');
    return this.#node({ type: 'iteration', name, list, predicate, column });
  }

  #parseGroup(): Expression {
    const inner = this.#parse(0);
    this.#tokens.expect(')');
    return inner;
  }

  #parseItems(closing: string): Expression[] {
    const items: Expression[] = [];
    if (this.#tokens.accept(closing)) return items;
    do items.push(this.#parse(0));
    while (this.#tokens.accept(',') && !(closing === ']' && this.#tokens.isAhead(']')));
    this.#tokens.expect(closing);
    return items;
  }

  /** `{a: 1, "b c": 2, (result): 3}`. */
  #parseObject(column: number): Expression {
    const entries: [Expression, Expression][] = [];
    while (!this.#tokens.isAhead('}')) {
      const key = this.#parseKey();
      this.#tokens.expect(':');
      entries.push([key, this.#parse(0)]);
      if (!this.#tokens.accept(',')) break;
    }
    this.#tokens.expect('}');
    return this.#node({ type: 'object', entries, column });
  }

  #parseKey(): Expression {
    if (this.#tokens.accept('(')) return this.#parseGroup();
    if (this.#tokens.peek().type === 'operator') throw this.#tokens.unexpected('a key is missing');
    const { value, column } = this.#tokens.next();
    return this.#node({ type: 'literal', value: String(value), column });
  }

  /** Extends `left` with the next operator. Returns undefined if that operator binds no tighter than `power`. */
  #parseInfix(left: Expression, power: number): Expression | undefined {
    const token = this.#tokens.peek();
    if (token.type !== 'operator') return undefined;
    if (token.value === '.' || token.value === '?.') return this.#parseAccess(left);
    if (token.value === '[') return this.#parseBrackets(left);
    if (token.value === '?') return power < CONDITIONAL_POWER ? this.#parseConditional(left) : undefined;
    const isNegated = this.#isNegationAhead();
    const operator = String(isNegated ? this.#tokens.peek(1).value : token.value) as BinaryOperator;
    const binding = BINDING_POWERS.get(operator);
    if (binding === undefined || binding <= power) return undefined;
    this.#tokens.next();
    if (isNegated) this.#tokens.next();
    const right = this.#parse(operator === '**' ? binding - 1 : binding);
    if (operator === 'matches') this.#checkPattern(right);
    const { column } = token;
    const node = this.#node({ type: 'binary', operator, left, right, column });
    return isNegated ? this.#node({ type: 'unary', operator: '!', operand: node, column }) : node;
  }

  /** All literal patterns share one size limit, because all are compiled for every measurement. */
  #checkPattern(node: Expression): void {
    if (node.type !== 'literal' || typeof node.value !== 'string') return;
    this.#patternParts += compileLiteralPattern(node.value, node.column).parts;
    if (this.#patternParts <= PATTERN_LIMITS.parts) return;
    throw new ExpressionSyntaxError(`the patterns have more than ${PATTERN_LIMITS.parts} parts together`, node.column);
  }

  #isNegationAhead(): boolean {
    const [token, following] = [this.#tokens.peek(), this.#tokens.peek(1)];
    return token.value === 'not' && following.type === 'operator' && NEGATABLE.has(following.value);
  }

  #parseAccess(target: Expression): Expression {
    const { column, value } = this.#tokens.next();
    const key = this.#tokens.next();
    // Keywords such as `in` are valid member names.
    const isName = key.type === 'name' || (key.type === 'operator' && key.isWord);
    if (!isName) throw new ExpressionSyntaxError('a name must follow the dot', key.column);
    return this.#node({ type: 'member', target, key: String(key.value), isOptional: value === '?.', column });
  }

  /** `[index]`, `[from:to]`, `[from:]`, `[:to]` or `[:]`. */
  #parseBrackets(target: Expression): Expression {
    const { column } = this.#tokens.next();
    const from = this.#tokens.isAhead(':') ? undefined : this.#parse(0);
    if (from !== undefined && this.#tokens.accept(']'))
      return this.#node({ type: 'index', target, index: from, column });
    if (!this.#tokens.accept(':')) throw this.#tokens.unexpected('] is missing');
    const to = this.#tokens.isAhead(']') ? undefined : this.#parse(0);
    this.#tokens.expect(']');
    return this.#node({ type: 'slice', target, from, to, column });
  }

  #parseConditional(test: Expression): Expression {
    const { column } = this.#tokens.next();
    const then = this.#parse(0);
    this.#tokens.expect(':');
    const otherwise = this.#parse(0);
    return this.#node({ type: 'conditional', test, then, otherwise, column });
  }

  #node(node: Expression): Expression {
    this.#nodes += 1;
    if (this.#nodes > LIMITS.nodes) {
      throw new ExpressionSyntaxError(`the expression has more than ${LIMITS.nodes} parts`, node.column);
    }
    return node;
  }
}

/** Compiles at parse time so that validation reports an invalid pattern before any measurement. */
function compileLiteralPattern(source: string, column: number): Pattern {
  try {
    return compilePattern(source);
  } catch (error) {
    if (error instanceof PatternError) throw new ExpressionSyntaxError(`the pattern: ${error.message}`, column);
    throw error;
  }
}
