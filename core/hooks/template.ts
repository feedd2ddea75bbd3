/** Substitutes `{{ args.NAME }}` tags in a single pass, so a value cannot reference another argument. */
import { fieldsOf } from '../util/plain-json.ts';
import { type Place, type Syntax, TAG } from './places/place.ts';
import { plainText } from './places/text.ts';
import { formOf, hasValidForm } from './pod-arguments.ts';

/** A tag is invalid, a value does not fit its place, or the output is too long. */
export class TemplateError extends Error {
  override readonly name = 'TemplateError';
}

const PREFIX = 'args.';
/** Equals the response size limit. A short tag can expand to tens of thousands of characters. */
const MAX_LENGTH = 1_048_576;

export type Renderer = (text: string, syntax?: Syntax) => string;

/**
 * Returns a function that replaces every tag by its argument, written as its place in `syntax` requires. Its calls share
 * one length limit, so use one per request or Job. It throws TemplateError for an unclosed tag, a tag that is not
 * `args.NAME`, an argument that has no value or does not fit, or more than 1 MiB. `present` can replace a written value.
 */
export function templateRenderer(
  args: ReadonlyMap<string, string>,
  present = (_name: string, written: string): string => written,
): Renderer {
  let remaining = MAX_LENGTH;
  const consume = (part: string): string => {
    remaining -= part.length;
    if (remaining < 0) throw new TemplateError(`the rendered text is longer than ${MAX_LENGTH} characters`);
    return part;
  };
  return (text, syntax = plainText) => {
    const { head, tags } = locateTags(text, syntax);
    return tags.reduce(
      (rendered, { name, place, tail }) =>
        rendered + consume(present(name, writeArgument(name, args.get(name), place)) + tail),
      consume(head),
    );
  };
}

/** The messages never quote the value, which may be a credential. */
function writeArgument(name: string, value: string | undefined, place: Place): string {
  const refuse = (problem = 'does not fit its place'): never => {
    throw new TemplateError(`the argument ${name} ${problem}`);
  };
  if (value === undefined) return refuse('has no value');
  if (!value.isWellFormed()) return refuse('is not valid Unicode');
  if (!hasValidForm(name, value)) return refuse(`is not ${formOf(name)}`);
  return place.write(value) ?? refuse(place.problem);
}

interface Tag {
  name: string;
  /** The template's text up to the next tag. */
  tail: string;
}

/** @throws TemplateError for an unclosed tag or a tag that is not `args.NAME`. */
export function locateTags(text: string, syntax: Syntax): { head: string; tags: (Tag & { place: Place })[] } {
  const { head, tags } = parseTemplate(text);
  if (tags.length === 0) return { head, tags: [] };
  const places = syntax([head, ...tags.map(({ tail }) => tail)].map((part) => part.replaceAll(TAG, '_')).join(TAG));
  return { head, tags: tags.map((tag, index) => ({ ...tag, place: places[index]! })) };
}

/**
 * Returns the arguments that `text` references.
 * @throws TemplateError for an unclosed tag or a tag that is not `args.NAME`.
 */
export const argumentNames = (text: string): string[] => parseTemplate(text).tags.map(({ name }) => name);

/** Whether any text in `fields` has a tag for the argument. */
export function referencesArgument(fields: object, name: string): boolean {
  const texts: string[] = [];
  JSON.stringify(fields, (_key, value: unknown) => {
    if (typeof value === 'string') texts.push(value);
    return value;
  });
  const tags = texts.flatMap((text) => text.split('{{').slice(1));
  return tags.some((tag) => tag.split('}}')[0]?.trim() === PREFIX + name);
}

const ARGUMENT_TAG = /\{\{\s*args\./;

/** The paths of the texts and keys in `value` that have a tag for an argument. Other tags may be those of another tool. */
export function listTaggedPaths(value: unknown, path: string): string[] {
  if (typeof value === 'string') return ARGUMENT_TAG.test(value) ? [path] : [];
  if (Array.isArray(value)) return value.flatMap((item, index) => listTaggedPaths(item, `${path}[${index}]`));
  return Object.entries(fieldsOf(value)).flatMap(([key, item]) =>
    ARGUMENT_TAG.test(key) ? `${path}.${key}` : listTaggedPaths(item, `${path}.${key}`),
  );
}

function parseTemplate(text: string): { head: string; tags: Tag[] } {
  const [head = '', ...pieces] = text.split('{{');
  const tags = pieces.map((piece) => {
    const end = piece.indexOf('}}');
    if (end < 0) throw new TemplateError('a {{ is not closed');
    return { name: parseTag(piece.slice(0, end).trim()), tail: piece.slice(end + 2) };
  });
  return { head, tags };
}

function parseTag(tag: string): string {
  const name = tag.startsWith(PREFIX) ? tag.slice(PREFIX.length) : '';
  if (name === '') throw new TemplateError(`{{ ${tag} }} is not of the form {{ args.NAME }}`);
  return name;
}
