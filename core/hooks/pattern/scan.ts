/**
 * Checks the size of a pattern before re2js compiles it. Also rewrites the syntax that the first release accepted and
 * re2js does not.
 */
import { RE2JS } from 're2js';
import { PATTERN_LIMITS, PatternError } from './limits.ts';

/** A piece of a pattern, rewritten for re2js. */
interface Fragment {
  text: string;
  parts: number;
  /** Cost of building Unicode tables, in parts. A repeat shares the tables of its operand. */
  tableCost: number;
  /** The largest product of nested repeat counts. */
  repeats: number;
}

const CHARACTER = String.raw`\\x\{\w*\}|\\x\w\w|\\[0-7]{3}|\\.|[^\\]`;
const NAMED_CLASS = String.raw`\\[pP](?:\{\^?\w*\}|\w)|\\[dswDSW]`;
const CLASS_ITEM = new RegExp(String.raw`\[:\^?\w+:\]|${NAMED_CLASS}|(${CHARACTER})(?:-(${CHARACTER}))?`, 'gsu');
const TOKEN = new RegExp(
  [
    String.raw`\\Q(?<quoted>.*?)(?:\\E|$)`,
    String.raw`\[(?<negation>\^?)(?<items>\]?(?:\[:\^?\w+:\]|\\.|[^\]])*)(?<close>\]?)`,
    String.raw`\((?:\?P?<\w+>|\?(?<flags>[imsU]*(?:-[imsU]+)?)[:)]|\?)?`,
    String.raw`(?<repeat>[*+?]|\{(?<min>\d+)(?:,(?<max>\d*))?\})\??`,
    `${NAMED_CLASS}|${CHARACTER}|.`,
  ].join('|'),
  'gsu',
);
const EMPTY: Fragment = { text: '', parts: 0, tableCost: 0, repeats: 1 };
const INVALID_TOKENS = new Map([
  ['(?', 'invalid or unsupported Perl syntax: (?'],
  ['\\', 'trailing backslash'],
  [')', 'unexpected )'],
]);

/** @throws PatternError */
export const scanPattern = (source: string): Fragment => scanGroup(source.matchAll(TOKEN), 1, false);

/** Sizes a group before compiling it: re2js alone would expand repeats to over a million instructions. Drops captures. */
function scanGroup(tokens: IterableIterator<RegExpExecArray>, depth: number, inheritsIgnoreCase: boolean): Fragment {
  if (depth > PATTERN_LIMITS.depth) throw new PatternError(`nested deeper than ${PATTERN_LIMITS.depth}`);
  let ignoreCase = inheritsIgnoreCase;
  let head = { ...EMPTY, parts: 1 };
  let operand = EMPTY;
  const push = (...fragments: Fragment[]) => {
    for (const next of fragments) [head, operand] = [concat(head, operand), next];
  };
  for (const { 0: token, groups = {} } of tokens) {
    const { flags = '' } = groups;
    if (token === ')' && depth > 1) return concat(head, operand);
    if (groups.repeat) {
      operand = repeat(operand, groups);
      push(EMPTY);
    } else if (/^(\||\(.*\))$/.test(token)) {
      ignoreCase = ignoresCase(flags, ignoreCase);
      push({ ...EMPTY, text: token, parts: Number(token === '|') }, EMPTY);
    } else if (token.startsWith('(') && token !== '(?') {
      const group = scanGroup(tokens, depth + 1, ignoresCase(flags, ignoreCase));
      push({ ...group, text: `(?${flags}:${group.text})` });
    } else push(...scanAtoms(token, groups, ignoreCase));
  }
  if (depth > 1) throw new PatternError('missing closing )');
  return concat(head, operand);
}

type Groups = Partial<Record<string, string>>;

const ignoresCase = (flags: string, current: boolean) => !/-.*i/.test(flags) && (current || flags.includes('i'));

function checkSize({ parts, tableCost }: Pick<Fragment, 'parts' | 'tableCost'>): void {
  if (Math.max(parts, tableCost) <= PATTERN_LIMITS.parts) return;
  throw new PatternError(`the pattern has more than ${PATTERN_LIMITS.parts} parts`);
}

function concat(left: Fragment, right: Fragment): Fragment {
  const size = { parts: left.parts + right.parts, tableCost: left.tableCost + right.tableCost };
  checkSize(size);
  return { ...size, text: left.text + right.text, repeats: Math.max(left.repeats, right.repeats) };
}

/** re2js limits the product of nested counts to 1000, so a larger repeat is split: `(a{500}){3}` into `{2}` and `{1}`. */
function repeat(operand: Fragment, { repeat: operator, min, max = min }: Groups): Fragment {
  if (operand === EMPTY) throw new PatternError(`missing argument to repetition operator: ${operator}`);
  if (min === undefined) return { ...operand, text: `(?:${operand.text}${operator})`, parts: operand.parts + 1 };
  const [low, high] = [Number(min), Number(max || min)];
  if (high < low || high > PATTERN_LIMITS.repeat) {
    throw new PatternError(`invalid repeat count ${operator}: must be ascending and at most ${PATTERN_LIMITS.repeat}`);
  }
  const chunk = Math.floor(PATTERN_LIMITS.repeat / operand.repeats);
  let result = { ...EMPTY, parts: 1 };
  for (let done = 0; done < Math.max(high, 1); done += chunk) {
    const count = Math.min(chunk, high - done);
    const required = Math.max(0, Math.min(count, low - done));
    const text = `${operand.text}{${required},${max === '' && done + count === high ? '' : count}}`;
    const copies = Math.max(count, 1);
    result = concat(result, { ...operand, text, parts: operand.parts * copies, repeats: operand.repeats * copies });
  }
  return result;
}

/** Weights in parts. The table costs are proportional to measured compile times. */
const PARTS = { unicodeClass: 4, ignoreCase: 8, caseVariants: 3 };
const TABLE_COST = { builtIn: 50, derived: 1200, foldedPointsPerPart: 64 };
/** No code point above this has case variants. */
const MAX_FOLDED_POINT = 0x1e943;

function scanAtoms(token: string, { quoted, negation, items = token, close }: Groups, ignoreCase: boolean): Fragment[] {
  if (INVALID_TOKENS.has(token)) throw new PatternError(INVALID_TOKENS.get(token));
  if (close === '') throw new PatternError('missing closing ]');
  if (/^([.^$]|\\[AzbB])$/.test(token)) return [{ ...EMPTY, text: token, parts: 1 }];
  if (quoted !== undefined) return [...quoted].flatMap((each) => scanAtoms(RE2JS.quote(each), {}, ignoreCase));
  let set = EMPTY;
  for (const item of items.matchAll(CLASS_ITEM)) set = concat(set, scanClassItem(item, ignoreCase));
  const parts = ignoreCase ? PARTS.ignoreCase + PARTS.caseVariants * set.parts : set.parts;
  return [{ ...set, text: `[${negation ?? ''}${set.text}]`, parts }];
}

function scanClassItem([item, first, last]: RegExpExecArray, ignoreCase: boolean): Fragment {
  if (first === undefined)
    return /^\\p/i.test(item) ? scanUnicodeClass(item, ignoreCase) : { ...EMPTY, text: item, parts: 1 };
  if (last === undefined) return { ...EMPTY, text: escapeInClass(first), parts: 1 };
  const tableCost = ignoreCase ? foldingCost(approximateCodePoint(first), approximateCodePoint(last)) : 0;
  return { ...EMPTY, text: `${escapeInClass(first)}-${escapeInClass(last)}`, parts: 1, tableCost };
}

/** re2js rejects a backslash before a non-ASCII character, and would read digits after `\0` as octal. */
const escapeInClass = (character: string): string =>
  character
    .replace(/^[[\]^-]/, '\\$&')
    .replace(/^\\(?=\P{ASCII})/u, '')
    .replace(/^\\0$/, '\\x00');

/** Inexact only for escapes of code points below 512, which is negligible for foldingCost. */
const approximateCodePoint = (character: string): number =>
  (character.startsWith('\\x{') ? Number.parseInt(character.slice(3), 16) : escapeInClass(character).codePointAt(0)) ||
  0;

/** re2js case-folds a range one code point at a time. */
const foldingCost = (first: number, last: number): number =>
  Math.max(0, Math.min(last, MAX_FOLDED_POINT) - first) / TABLE_COST.foldedPointsPerPart;

/** The code points of sampleBlock in ascending order (1 MiB). Built on first use. */
let allCharacters: string | undefined;
/** Scanning allCharacters takes about 10 ms. Bounded because only valid Unicode property names become keys. */
const derivedClasses = new Map<string, Fragment>();

/** Stored conditions may use names that JavaScript has and re2js lacks, such as `\p{Letter}`. These become ranges. */
function scanUnicodeClass(item: string, ignoreCase: boolean): Fragment {
  const builtIn = { ...EMPTY, text: item, parts: PARTS.unicodeClass, tableCost: TABLE_COST.builtIn };
  if (tryCompile(() => RE2JS.compile(item))) return builtIn;
  const name = item.slice(2).replace(/\W/g, '');
  const sign = item.startsWith('\\P') === item.includes('^') ? 'p' : 'P';
  const property = (prefix: string) => tryCompile(() => new RegExp(`\\${sign}{${prefix}${name}}+`, 'gu'));
  const runs = property('') ?? property('Script=');
  if (runs === undefined) throw new PatternError(`unknown character class: ${item}`);
  const key = `${runs.source}/${ignoreCase}`;
  const derived = derivedClasses.get(key) ?? deriveClass(runs, ignoreCase);
  derivedClasses.set(key, derived);
  return derived;
}

function deriveClass(runs: RegExp, ignoreCase: boolean): Fragment {
  allCharacters ??= Array.from({ length: 0x110 }, (_, block) => sampleBlock(block)).join('');
  const derived = { ...EMPTY, text: '\\P{Any}', parts: PARTS.unicodeClass, tableCost: TABLE_COST.derived };
  for (const [run] of allCharacters.matchAll(runs)) {
    const [first = 0, last = 0] = [run.codePointAt(0), [...run.slice(-2)].at(-1)?.codePointAt(0)];
    derived.text += `\\x{${first.toString(16)}}-\\x{${last.toString(16)}}`;
    if (ignoreCase) derived.tableCost += foldingCost(first, last);
  }
  return derived;
}

/** A block of 4096 code points, without surrogates. Unassigned and private-use planes are uniform, so their edges suffice. */
function sampleBlock(block: number): string {
  const isUniform = block >= 0x40 && block !== 0xe0;
  const offsets = isUniform ? [0, 0xffd, 0xffe, 0xfff] : [...Array(block === 0xd ? 0x800 : 0x1000).keys()];
  return String.fromCodePoint(...offsets.map((offset) => block * 0x1000 + offset));
}

function tryCompile<Result>(compile: () => Result): Result | undefined {
  try {
    return compile();
  } catch {
    return undefined;
  }
}
