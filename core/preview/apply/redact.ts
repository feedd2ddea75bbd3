/** Keeps env values and hook arguments out of messages that quote the API server or a webhook. */
import { isFields } from '../../util/plain-json.ts';

/** Shorter values, such as `1` or `on`, are also parts of ordinary messages. */
const MIN_LENGTH = 4;
const HIDDEN = '(hidden)';

/** Both are the `value` of a list item that has a name. */
function listValues(node: unknown): string[] {
  if (Array.isArray(node)) return node.flatMap(listValues);
  if (!isFields(node)) return [];
  const { value } = node;
  const own = typeof value === 'string' || typeof value === 'number' ? [String(value)] : [];
  return [...own, ...Object.values(node).flatMap(listValues)];
}

const escapeRegExp = (text: string): string => text.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&');

export function redact(message: string, sources: readonly unknown[]): string {
  const values = listValues(sources).flatMap((value) => [value, JSON.stringify(value).slice(1, -1)]);
  const long = [...new Set(values)].filter(({ length }) => length >= MIN_LENGTH).sort((a, b) => b.length - a.length);
  // A server-side apply quotes a value of the wrong type in Go syntax.
  const plain = message.replace(/, got &.*/s, '');
  return long.reduce(
    (text, value) =>
      text.includes(value) ? text.replace(new RegExp(`(?<!\\w)${escapeRegExp(value)}(?!\\w)`, 'g'), HIDDEN) : text,
    plain,
  );
}
