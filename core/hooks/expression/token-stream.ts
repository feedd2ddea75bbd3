/** The parser's position in the tokens of an expression. */

import { ExpressionSyntaxError } from './errors.ts';
import type { Token } from './tokens.ts';

export class TokenStream {
  readonly #tokens: Token[];
  #position = 0;

  constructor(tokens: Token[]) {
    this.#tokens = tokens;
  }

  /** Returns the `end` token for an offset beyond the input. */
  peek(offset = 0): Token {
    return this.#tokens[Math.min(this.#position + offset, this.#tokens.length - 1)] as Token;
  }

  /** Consumes one token. Throws at the end of input. */
  next(): Token {
    const token = this.peek();
    if (token.type === 'end') throw this.unexpected();
    this.#position += 1;
    return token;
  }

  /** Undoes the last `next`. */
  back(): void {
    this.#position -= 1;
  }

  isAhead(operator: string): boolean {
    const token = this.peek();
    return token.type === 'operator' && token.value === operator;
  }

  accept(operator: string): boolean {
    const isNext = this.isAhead(operator);
    if (isNext) this.#position += 1;
    return isNext;
  }

  expect(operator: string): void {
    if (!this.accept(operator)) throw this.unexpected(`${operator} is missing`);
  }

  unexpected(expected?: string): ExpressionSyntaxError {
    const token = this.peek();
    const found = token.type === 'end' ? 'the expression ends too early' : `${describe(token)} is not expected here`;
    return new ExpressionSyntaxError(expected === undefined ? found : `${expected}: ${found}`, token.column);
  }
}

function describe(token: Token): string {
  return token.type === 'string' ? 'a string' : String(token.value);
}
