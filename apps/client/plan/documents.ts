/** Parses manifests as kubectl does. Errors quote none of the text, because it may hold secrets. */
import {
  Composer,
  type CST,
  type Document,
  Lexer,
  LineCounter,
  Parser,
  parseDocument,
  type ScalarTag,
  type Tags,
  type YAMLError,
} from 'yaml';
import { UserFacingError } from '../../../core/errors.ts';
import { type Fields, isFields } from '../../../core/util/plain-json.ts';
import { isUsedKind, type ManifestDocument } from './targets.ts';
import { readIdentity } from './unreadable-documents.ts';
import { indentContinuationLines } from './yaml-indentation.ts';

/** The parser needs dozens of bytes of memory for each byte, and a stack frame for each level. */
export const MAX_FILE_BYTES: number = 16 * 2 ** 20;
const MAX_DEPTH = 200;

const tooDeep = (place: string): UserFacingError =>
  new UserFacingError(`${place}: lists and maps are nested deeper than the limit of ${MAX_DEPTH} levels`);

/** Kubernetes reads YAML 1.1 booleans and octal numbers, but neither its dates nor its base 60 numbers. */
const KUBERNETES_TAGS: ScalarTag[] = [
  {
    tag: 'tag:yaml.org,2002:bool',
    default: true,
    test: /^(?:[Yy]|[Yy]es|YES|[Oo]n|ON|[Nn]|[Nn]o|NO|[Oo]ff|OFF)$/,
    resolve: (text) => /^(?:y|on)/i.test(text),
  },
  {
    tag: 'tag:yaml.org,2002:int',
    default: true,
    test: /^[-+]?(?:0[0-7_]+|[1-9][0-9]*_[0-9_]*)$/,
    resolve: (text) => Number.parseInt(text.replaceAll('_', ''), /^[-+]?0/.test(text) ? 8 : 10),
  },
];

const YAML_OPTIONS = {
  schema: 'core',
  customTags: (tags: Tags): Tags => [...KUBERNETES_TAGS, ...tags],
  merge: true,
  uniqueKeys: false,
  prettyErrors: false,
  logLevel: 'silent',
} as const;

/** The parser's own messages for these errors quote the text. */
const QUIET_MESSAGES: Partial<Record<YAMLError['code'], string>> = {
  BAD_DQ_ESCAPE: 'Invalid escape sequence in double quotes',
  UNEXPECTED_TOKEN: 'Unexpected text',
  TAG_RESOLVE_FAILED: 'Invalid tag: quote a value that starts with !',
  BAD_DIRECTIVE: 'Invalid directive',
};

/** A document's value. With `parseError`, it has only the object's identity. */
interface Parsed {
  value: unknown;
  parseError?: string;
}

/**
 * `needsContent` says of which kinds more than the identity must be readable.
 * @throws UserFacingError that names the file and the line or document.
 */
export function parseManifests(
  file: string,
  bytes: Uint8Array,
  needsContent: (kind: string) => boolean = isUsedKind,
): ManifestDocument[] {
  if (bytes.length > MAX_FILE_BYTES)
    throw new UserFacingError(
      `${file} is larger than the limit of ${MAX_FILE_BYTES / 2 ** 20} MiB for one file of manifests`,
    );
  const text = decode(file, bytes);
  const values =
    parseJsonStream(file, text)?.map((value): Parsed => ({ value })) ?? parseYaml(file, text, needsContent);
  const documents = values.flatMap(({ value, parseError }, index) => {
    const source = values.length === 1 ? file : `${file}, document ${index + 1}`;
    return (value === null ? [] : toDocuments(value, source)).map((each) => ({ ...each, parseError }));
  });
  const isFromChart = /^---\n# Source: \S+\/templates\//m.test(text);
  return isFromChart ? documents.map((document) => ({ ...document, isFromChart })) : documents;
}

function decode(file: string, bytes: Uint8Array): string {
  const bom = (bytes[0] ?? 0) * 256 + (bytes[1] ?? 0);
  const encoding = bom === 0xfffe ? 'utf-16le' : bom === 0xfeff ? 'utf-16be' : 'utf-8';
  try {
    const text = new TextDecoder(encoding, { fatal: true }).decode(bytes);
    if (text.includes('\0')) throw new Error('NUL');
    // Concatenated files have a byte order mark at the start of each.
    return text.replace(/^\uFEFF/gm, '').replace(/\r\n?/g, '\n');
  } catch (cause) {
    throw new UserFacingError(`${file} is neither UTF-8 nor UTF-16 with a byte order mark`, { cause });
  }
}

/** Undefined unless the text is a sequence of JSON objects. The YAML parser then gives the position of an error. */
function parseJsonStream(file: string, text: string): unknown[] | undefined {
  if (!/^\s*\{/.test(text)) return undefined;
  const pieces: string[] = [];
  let [start, depth] = [0, 0];
  for (const { 0: token, index } of text.matchAll(/"[^"\\]*(?:\\.[^"\\]*)*"|[{}[\]]/g)) {
    if (token === '{' || token === '[') depth += 1;
    if (depth > MAX_DEPTH) throw tooDeep(file);
    if (token !== '}' && token !== ']') continue;
    depth -= 1;
    if (depth > 0) continue;
    pieces.push(text.slice(start, index + 1));
    start = index + 1;
  }
  try {
    return text.slice(start).trim() === '' ? pieces.map((piece): unknown => JSON.parse(piece)) : undefined;
  } catch {
    return undefined;
  }
}

/** kubectl needs no space between a quoted string and a comment. The parser reads it correctly all the same. */
const findError = ({ errors }: Document): YAMLError | undefined =>
  errors.find(({ message }) => !message.startsWith('Comments must be separated'));

function* listTokens(file: string, text: string, lineCounter: LineCounter): Generator<CST.Token> {
  const parser = new Parser(lineCounter.addNewLine);
  lineCounter.addNewLine(0);
  for (const lexeme of new Lexer().lex(text)) {
    yield* parser.next(lexeme);
    // The stack also has the document and the current scalar.
    if (parser.stack.length > MAX_DEPTH + 2) throw tooDeep(`${file}, line ${lineCounter.lineStarts.length}`);
  }
  yield* parser.end();
}

function parseYaml(file: string, original: string, needsContent: (kind: string) => boolean): Parsed[] {
  let [text, lineCounter] = [original, new LineCounter()];
  let documents = [...new Composer(YAML_OPTIONS).compose(listTokens(file, text, lineCounter))];
  if (documents.some(findError)) {
    [text, lineCounter] = [indentContinuationLines(original), new LineCounter()];
    documents = [...new Composer(YAML_OPTIONS).compose(listTokens(file, text, lineCounter))];
  }
  return documents.map((document, index): Parsed => {
    try {
      return { value: toValue(document, `${file}, document ${index + 1}`, lineCounter) };
    } catch (error) {
      const value = readIdentity(text.slice(document.range[0], documents[index + 1]?.range[0]), tryParse);
      if (value === undefined || value.kind.endsWith('List') || needsContent(value.kind)) throw error;
      return { value, parseError: (error as UserFacingError).message };
    }
  });
}

function tryParse(text: string): unknown {
  const lineCounter = new LineCounter();
  try {
    return toValue(parseDocument(text, { ...YAML_OPTIONS, lineCounter }), '', lineCounter);
  } catch {
    return undefined;
  }
}

function toValue(document: Document, source: string, lineCounter: LineCounter): unknown {
  const error = findError(document);
  if (error !== undefined) {
    const { line, col } = lineCounter.linePos(error.pos[0]);
    throw new UserFacingError(`${source}, line ${line}, column ${col}: ${QUIET_MESSAGES[error.code] ?? error.message}`);
  }
  try {
    // The round trip copies aliased values, and refuses one that contains itself.
    return JSON.parse(JSON.stringify(document.toJS({ maxAliasCount: 10_000 }) ?? null));
  } catch (cause) {
    throw new UserFacingError(`${source}: an alias (*name) or merge key (<<) cannot be resolved`, { cause });
  }
}

/** The items of a typed list, such as a DeploymentList, need no kind of their own. */
function toDocuments(value: unknown, source: string, inherited: Fields = {}): ManifestDocument[] {
  if (!isFields(value)) throw new UserFacingError(`${source}: must be an object with apiVersion and kind`);
  const object = { ...inherited, ...value };
  const { apiVersion, kind, items } = object;
  if (typeof kind !== 'string' || kind === '') throw new UserFacingError(`${source}: kind is not set`);
  if (typeof apiVersion !== 'string' || apiVersion === '')
    throw new UserFacingError(`${source}: apiVersion is not set`);
  if (kind !== 'List' && !(kind.endsWith('List') && 'items' in object))
    return [{ source, object: { ...object, apiVersion, kind } }];
  const all: unknown = items ?? [];
  if (!Array.isArray(all)) throw new UserFacingError(`${source}: items must be a list`);
  const itemType = kind === 'List' ? {} : { apiVersion, kind: kind.slice(0, -'List'.length) };
  return all.flatMap((item, index) => toDocuments(item, `${source}, items[${index}]`, itemType));
}
