/**
 * Parses kubectl's JSONPath templates. Supports `$`, `.name`, `['name']`, `[n]`, `[a:b:c]`, `[*]`, `[0,2]`, `..`,
 * filters such as `[?(@.a == "b")]`, quoted text and `{range …}…{end}`.
 */

/** The path is invalid or cannot be evaluated on the document. */
export class JsonPathError extends Error {
  override readonly name = 'JsonPathError';
}

export type Step =
  | { type: 'key'; key: string }
  | { type: 'index'; index: number }
  | { type: 'slice'; from: number | undefined; to: number | undefined; by: number }
  | { type: 'all' }
  | { type: 'descend' }
  | { type: 'union'; steps: Step[] }
  | { type: 'filter'; left: Operand; comparison?: { operator: Comparison; right: Operand } };

export type Comparison = '==' | '!=' | '<' | '<=' | '>' | '>=';

/** `@` is the current item and `$` is the document root. */
export type Operand = { type: 'literal'; value: unknown } | { type: 'path'; root: '@' | '$'; steps: Step[] };

export type Piece =
  | { type: 'text'; text: string }
  | { type: 'path'; source: string; steps: Step[]; isFromRoot: boolean }
  | { type: 'range'; source: string; steps: Step[]; isFromRoot: boolean; pieces: Piece[] };

/** A parsed JSONPath template. */
export interface JsonPath {
  readonly pieces: readonly Piece[];
}

/** The CRD limit, plus room for the braces that parseFieldPath adds. */
const MAX_LENGTH = 4100;
const MAX_RANGE_DEPTH = 8;
const MAX_FILTER_DEPTH = 8;
/** Delimiters inside a name must be escaped: `.game\.example/state`. */
const NAME_PART = String.raw`(?:[^\s.,:?*[\](){}<>=!@'"\\]|\\.)+`;
const NAME = new RegExp(String.raw`\.(${NAME_PART})`, 'suy');
const RECURSION = new RegExp(String.raw`\.\.(?:(${NAME_PART})|(\*)|(?=\[))`, 'suy');
const QUOTED = /^(?:'((?:[^'\\]|\\.)*)'|"((?:[^"\\]|\\.)*)")$/su;
const SLICE = /^(-?\d+)?:(-?\d+)?(?::(-?\d+))?$/;
const FILTER = /^\?\((.*)\)$/su;
/** Ignores operators in quotes. Whitespace is captured with the operands, which avoids ambiguous backtracking. */
const COMPARISON = /^((?:[^'"<>=!]|'(?:[^'\\]|\\.)*'|"(?:[^"\\]|\\.)*")+)(==|!=|<=|>=|<|>)(.+)$/su;

/** @throws JsonPathError if the source is invalid, or has no `{…}` path and would therefore ignore the response. */
export function parseJsonPath(source: string): JsonPath {
  if (source.length > MAX_LENGTH) throw new JsonPathError('the JSONPath is longer than 4096 characters');
  const open: { piece: Extract<Piece, { type: 'range' }>; pieces: Piece[] }[] = [];
  let pieces: Piece[] = [];
  let hasPath = false;
  for (const part of splitBraces(source)) {
    if (!part.isInner) pieces.push({ type: 'text', text: part.text });
    else if (part.text === 'end') {
      const range = open.pop();
      if (range === undefined) throw new JsonPathError('an {end} of the JSONPath has no {range}');
      range.piece.pieces = pieces;
      pieces = [...range.pieces, range.piece];
    } else {
      const piece = parseInner(part.text);
      hasPath ||= piece.type !== 'text';
      if (piece.type !== 'range') pieces.push(piece);
      else {
        if (open.push({ piece, pieces }) > MAX_RANGE_DEPTH)
          throw new JsonPathError('ranges of the JSONPath are nested too deeply');
        pieces = [];
      }
    }
  }
  if (open.length > 0) throw new JsonPathError('a {range} of the JSONPath has no {end}');
  if (!hasPath) throw new JsonPathError('the JSONPath has no {…} in it');
  return { pieces };
}

function* splitBraces(source: string): Generator<{ isInner: boolean; text: string }> {
  let at = 0;
  while (at < source.length) {
    const start = source.indexOf('{', at);
    if (start !== at) yield { isInner: false, text: source.slice(at, start < 0 ? source.length : start) };
    if (start < 0) return;
    const close = findDelimiter(source, start + 1, '}');
    if (close < 0) throw new JsonPathError('a { of the JSONPath is not closed');
    yield { isInner: true, text: source.slice(start + 1, close).trim() };
    at = close + 1;
  }
}

function parseInner(inner: string): Piece {
  if (inner === '') throw new JsonPathError('a {…} of the JSONPath is empty');
  const quoted = unquote(inner);
  if (quoted !== undefined) return { type: 'text', text: quoted.replaceAll('\\n', '\n').replaceAll('\\t', '\t') };
  const [, rangeSource] = /^range\s+(.+)$/su.exec(inner) ?? [];
  const source = rangeSource ?? inner;
  const path = { source, steps: parseSteps(source), isFromRoot: source.startsWith('$') };
  return rangeSource === undefined ? { type: 'path', ...path } : { type: 'range', ...path, pieces: [] };
}

/** `depth` is the number of enclosing filters. */
function parseSteps(source: string, depth = 0): Step[] {
  const body = source.replace(/^[$@]/, '');
  if (body === '.') return [];
  const steps: Step[] = [];
  let at = 0;
  while (at < body.length) {
    const read = readDots(body, at) ?? readBrackets(body, at, depth);
    if (read === undefined) throw syntaxError(source, body.slice(at));
    steps.push(...read.steps);
    at = read.end;
  }
  return steps;
}

interface ParsedSteps {
  steps: Step[];
  end: number;
}

function readDots(body: string, at: number): ParsedSteps | undefined {
  RECURSION.lastIndex = at;
  const [recursion, descendantKey, all] = RECURSION.exec(body) ?? [];
  if (recursion !== undefined) {
    const next: Step[] =
      descendantKey !== undefined ? [{ type: 'key', key: unescapeName(descendantKey) }] : all ? [{ type: 'all' }] : [];
    return { steps: [{ type: 'descend' }, ...next], end: at + recursion.length };
  }
  NAME.lastIndex = at;
  const [step, name] = NAME.exec(body) ?? [];
  if (step !== undefined && name !== undefined) {
    return { steps: [{ type: 'key', key: unescapeName(name) }], end: at + step.length };
  }
  return body.startsWith('.*', at) ? { steps: [{ type: 'all' }], end: at + 2 } : undefined;
}

/** Also accepts `.[`, like kubectl. */
function readBrackets(body: string, at: number, depth: number): ParsedSteps | undefined {
  const start = body.startsWith('.[', at) ? at + 1 : at;
  if (body[start] !== '[') return undefined;
  const close = findDelimiter(body, start + 1, ']');
  if (close < 0) throw new JsonPathError(`a [ is not closed: ${truncate(body.slice(start))}`);
  const inner = body.slice(start + 1, close).trim();
  const [, condition] = FILTER.exec(inner) ?? [];
  if (condition !== undefined) return { steps: [parseFilter(condition.trim(), depth + 1)], end: close + 1 };
  const steps = splitCommas(inner).map((item) => parseItem(item, body.slice(at)));
  return { steps: steps.length === 1 ? steps : [{ type: 'union', steps }], end: close + 1 };
}

function parseItem(item: string, rest: string): Step {
  if (item === '*') return { type: 'all' };
  const key = unquote(item);
  if (key !== undefined) return { type: 'key', key };
  if (/^-?\d+$/.test(item)) return { type: 'index', index: Number(item) };
  const slice = SLICE.exec(item);
  if (slice === null) throw syntaxError(rest, rest);
  const [from, to, by = 1] = slice.slice(1).map((text) => (text === undefined ? undefined : Number(text)));
  if (by < 1) throw new JsonPathError(`the slice step must be positive: [${item}]`);
  return { type: 'slice', from, to, by };
}

function parseFilter(condition: string, depth: number): Step {
  if (depth > MAX_FILTER_DEPTH) throw new JsonPathError('filters of the JSONPath are nested too deeply');
  const [, left, operator, right] = COMPARISON.exec(condition) ?? [];
  if (left === undefined || right === undefined) return { type: 'filter', left: parseOperand(condition, depth) };
  const comparison = { operator: operator as Comparison, right: parseOperand(right.trim(), depth) };
  return { type: 'filter', left: parseOperand(left.trim(), depth), comparison };
}

function parseOperand(text: string, depth: number): Operand {
  const root = text[0];
  if (root === '@' || root === '$') return { type: 'path', root, steps: parseSteps(text, depth) };
  const quoted = unquote(text);
  if (quoted !== undefined) return { type: 'literal', value: quoted };
  if (text === 'true' || text === 'false') return { type: 'literal', value: text === 'true' };
  if (/^-?\d+(\.\d+)?$/.test(text)) return { type: 'literal', value: Number(text) };
  throw new JsonPathError(`a filter compares paths, numbers, true, false and quoted text, not ${truncate(text)}`);
}

function splitCommas(inner: string): string[] {
  const items: string[] = [];
  let start = 0;
  for (;;) {
    const comma = findDelimiter(inner, start, ',');
    items.push(inner.slice(start, comma < 0 ? undefined : comma).trim());
    if (comma < 0) return items;
    start = comma + 1;
  }
}

/** Returns the index of `delimiter` outside quotes and nested brackets, or -1. */
function findDelimiter(text: string, start: number, delimiter: string): number {
  let quote = '';
  let depth = 0;
  for (let at = start; at < text.length; at += 1) {
    const character = text.charAt(at);
    if (character === '\\') at += 1;
    else if (quote !== '') quote = character === quote ? '' : quote;
    else if (character === delimiter && depth === 0) return at;
    else if (character === '"' || character === "'") quote = character;
    else if ('[('.includes(character)) depth += 1;
    else if ('])'.includes(character)) depth -= 1;
  }
  return -1;
}

function unquote(text: string): string | undefined {
  const [, single, double] = QUOTED.exec(text) ?? [];
  const inner = single ?? double;
  return inner === undefined ? undefined : inner.replace(/\\([^nt])/gsu, '$1');
}

const unescapeName = (name: string) => name.replace(/\\(.)/gsu, '$1');

const truncate = (text: string) => text.slice(0, 20);

function syntaxError(source: string, rest: string): JsonPathError {
  return new JsonPathError(`{${truncate(source)}} has invalid syntax at ${truncate(rest)}`);
}
