/** The lexer of the expression language. */

import { ExpressionSyntaxError } from './errors.ts';
import { LIMITS } from './syntax.ts';

export type Token =
  | { type: 'number'; value: number; isInteger: boolean; column: number }
  | { type: 'string'; value: string; column: number }
  | { type: 'name'; value: string; column: number }
  /**
   * Operators and punctuation. `&&` and `||` are normalized to `and` and `or`. `isWord` is set for keywords such as
   * `in`.
   */
  | { type: 'operator'; value: string; isWord: boolean; column: number }
  | { type: 'end'; value: ''; column: number };

const KEYWORDS: ReadonlySet<string> = new Set([
  ...['and', 'or', 'not', 'in', 'contains', 'startsWith', 'endsWith', 'matches'],
]);
// The lookahead makes `a?.5:1` a conditional instead of an optional member access.
const SYMBOL = /(?:\*\*|==|!=|<=|>=|&&|\|\||\.\.|\?\?|\?\.(?!\d)|[-+*/%<>!?:.,()[\]{}#])/y;
const WHITESPACE = /[ \t\r\n]+/y;
const WORD = /[A-Za-z_][A-Za-z0-9_]*/y;
// The lookahead leaves the dots of `1..3` for the range operator.
const NUMBER =
  /0[xX][\da-fA-F_]+|0[oO][0-7_]+|0[bB][01_]+|(?:\d[\d_]*(?:\.(?!\.)[\d_]*)?|\.\d[\d_]*)(?:[eE][+-]?\d+)?/y;
const STRING = /"(?:[^"\\\n]|\\[^\n])*"|'(?:[^'\\\n]|\\[^\n])*'|`[^`]*`/y;
const ESCAPE =
  /\\(?:u([0-9A-Fa-f]{4})|U(0010[0-9A-Fa-f]{4}|000[0-9A-Fa-f]{5})|x([0-9A-Fa-f]{2})|([0-3][0-7]{2})|(.))/gsu;
const ESCAPES: ReadonlyMap<string, string> = new Map([
  ...([['a', '\u0007'] as const, ['b', '\b'] as const, ['f', '\f'] as const, ['n', '\n'] as const] as const),
  ...([['r', '\r'] as const, ['t', '\t'] as const, ['v', '\v'] as const, ['\\', '\\'] as const] as const),
  ...([['"', '"'] as const, ["'", "'"] as const] as const),
]);
const SYMBOL_NAMES: ReadonlyMap<string, string> = new Map([
  ['&&', 'and'],
  ['||', 'or'],
]);

/**
 * Returns the tokens of `source`, followed by an `end` token.
 * @throws ExpressionSyntaxError if the source is too long or contains an invalid token.
 */
export function tokenize(source: string): Token[] {
  if (source.length > LIMITS.sourceLength) {
    throw new ExpressionSyntaxError(`the expression is longer than ${LIMITS.sourceLength} characters`, 1);
  }
  const tokens: Token[] = [];
  let offset = skipWhitespace(source, 0);
  while (offset < source.length) {
    const { token, end } = readToken(source, offset);
    tokens.push(token);
    offset = skipWhitespace(source, end);
  }
  tokens.push({ type: 'end', value: '', column: source.length + 1 });
  return tokens;
}

function readToken(source: string, offset: number): { token: Token; end: number } {
  const column = offset + 1;
  const number = match(NUMBER, source, offset);
  if (number !== undefined) return { token: numberToken(number, column), end: offset + number.length };
  const word = match(WORD, source, offset);
  if (word !== undefined) return { token: wordToken(word, column), end: offset + word.length };
  const text = match(STRING, source, offset);
  if (text !== undefined) return { token: stringToken(text, column), end: offset + text.length };
  const symbol = match(SYMBOL, source, offset);
  if (symbol === undefined) throw invalidTokenError(source, offset);
  const value = SYMBOL_NAMES.get(symbol) ?? symbol;
  return { token: { type: 'operator', value, isWord: false, column }, end: offset + symbol.length };
}

function invalidTokenError(source: string, offset: number): ExpressionSyntaxError {
  const character = String.fromCodePoint(source.codePointAt(offset) ?? 0);
  const isQuote = ['"', "'", '`'].includes(character);
  const message = isQuote ? 'the string is not closed' : `'${character}' is not part of the language`;
  return new ExpressionSyntaxError(message, offset + 1);
}

/** Rejects integer literals beyond 2^53, which would be rounded silently. */
function numberToken(text: string, column: number): Token {
  const value = Number(text.replaceAll('_', ''));
  const isInexact = Number.isInteger(value) && !Number.isSafeInteger(value) && !/[.eE]/.test(text);
  if (Number.isNaN(value)) throw new ExpressionSyntaxError(`${text} is not a number`, column);
  if (isInexact)
    throw new ExpressionSyntaxError(`${text} cannot be represented exactly, compare it as a string`, column);
  return { type: 'number', value, isInteger: /^0[xX]|^[^.eE]+$/.test(text), column };
}

function wordToken(word: string, column: number): Token {
  return KEYWORDS.has(word)
    ? { type: 'operator', value: word, isWord: true, column }
    : { type: 'name', value: word, column };
}

/** Backquoted strings are raw. */
function stringToken(text: string, column: number): Token {
  const inner = text.slice(1, -1);
  return { type: 'string', value: text.startsWith('`') ? inner : readEscapes(inner, column), column };
}

function readEscapes(text: string, column: number): string {
  return text.replace(ESCAPE, (whole, short, long, byte, octal, escaped, offset) => {
    const hex = short ?? long ?? byte;
    if (hex !== undefined) return String.fromCodePoint(Number.parseInt(hex, 16));
    if (octal !== undefined) return String.fromCodePoint(Number.parseInt(octal, 8));
    const plain = ESCAPES.get(escaped);
    if (plain === undefined) throw new ExpressionSyntaxError(`${whole} is not an escape`, column + 1 + offset);
    return plain;
  });
}

function skipWhitespace(source: string, offset: number): number {
  return offset + (match(WHITESPACE, source, offset)?.length ?? 0);
}

function match(pattern: RegExp, source: string, offset: number): string | undefined {
  pattern.lastIndex = offset;
  return pattern.exec(source)?.[0];
}
