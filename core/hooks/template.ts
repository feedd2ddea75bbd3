/** Substitutes `{{ args.NAME }}` tags in a single pass, so a value cannot reference another argument. */

/** A tag is invalid or the output is too long. */
export class TemplateError extends Error {
  override readonly name = 'TemplateError';
}

const PREFIX = 'args.';
/** Equals the response size limit. A short tag can expand to tens of thousands of characters. */
const MAX_LENGTH = 1_048_576;

/** An argument further into a URL than this is not its host. Bounds the work per tag. */
const MAX_HOST_OFFSET = 4096;
const BEFORE_HOST = /^https?:\/\/(?:[^/?#]*@)?$/i;

export interface Renderer {
  (text: string): string;
  /** Also puts brackets around an argument that is the host of the URL and an IPv6 address. */
  url(text: string): string;
}

/**
 * Returns a function that replaces every tag by its argument. Its calls share one length limit, so use one per request or
 * Job. It throws TemplateError for an unclosed tag, a tag that is not `args.NAME`, an argument without a value, or more
 * than 1 MiB.
 */
export function templateRenderer(args: ReadonlyMap<string, string>): Renderer {
  let remaining = MAX_LENGTH;
  const consume = (part: string) => {
    remaining -= part.length;
    if (remaining < 0) throw new TemplateError(`the rendered text is longer than ${MAX_LENGTH} characters`);
    return part;
  };
  const render = (text: string): string => replaceTags(text, (name) => getArgument(args, name), consume);
  const url = (text: string): string =>
    replaceTags(text, (name, before) => bracketHost(getArgument(args, name), before), consume);
  return Object.assign(render, { url });
}

function bracketHost(value: string, before: string): string {
  const isHost = before.length <= MAX_HOST_OFFSET && BEFORE_HOST.test(before);
  return isHost && /^[\da-f:.]+$/i.test(value) && URL.canParse(`http://[${value}]`) ? `[${value}]` : value;
}

function getArgument(args: ReadonlyMap<string, string>, name: string): string {
  const value = args.get(name);
  if (value === undefined) throw new TemplateError(`the argument ${name} has no value`);
  return value;
}

/**
 * Returns the arguments that `text` references.
 * @throws TemplateError for an unclosed tag or a tag that is not `args.NAME`.
 */
export function argumentNames(text: string): string[] {
  const names: string[] = [];
  replaceTags(text, (name) => {
    names.push(name);
    return '';
  });
  return names;
}

/** Calls `consume` on each output part before building the next, so it can abort early. */
function replaceTags(
  text: string,
  replace: (name: string, before: string) => string,
  consume = (part: string): string => part,
): string {
  const [head = '', ...pieces] = text.split('{{');
  let replaced = consume(head);
  for (const piece of pieces) {
    const end = piece.indexOf('}}');
    if (end < 0) throw new TemplateError('a {{ is not closed');
    replaced += consume(replace(parseTag(piece.slice(0, end).trim()), replaced));
    replaced += consume(piece.slice(end + 2));
  }
  return replaced;
}

function parseTag(tag: string): string {
  const name = tag.startsWith(PREFIX) ? tag.slice(PREFIX.length) : '';
  if (name === '') throw new TemplateError(`{{ ${tag} }} is not of the form {{ args.NAME }}`);
  return name;
}
