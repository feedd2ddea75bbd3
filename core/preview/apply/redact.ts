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

const INVALID_CANARY = /(holdfast\.dev\/canary\\?"\] is invalid: )(.*)/s;

/** The values in a malformed canary annotation are unknown, and its error may quote one as a field, tag or alias. */
function hideCanaryText(problem: string): string {
  const syntax = /^it must be YAML(?: without aliases)?/.exec(problem)?.[0];
  if (syntax !== undefined) return `${syntax}${/ at line \d+, column \d+/.exec(problem)?.[0] ?? ''}`;
  const path = /^.*?\bargs\b(?! is not a known)(?:\[\d+\])?/s.exec(problem)?.[0];
  const rule = 'each argument has only a name and a value, which are strings. Put the value in quotes';
  return path === undefined ? problem : `${path}: ${rule}`;
}

export function redact(message: string, sources: readonly unknown[]): string {
  const values = listValues(sources).flatMap((value) => [value, JSON.stringify(value).slice(1, -1)]);
  const long = [...new Set(values)].filter(({ length }) => length >= MIN_LENGTH).sort((a, b) => b.length - a.length);
  // A server-side apply quotes a value of the wrong type in Go syntax.
  const plain = message
    .replace(/, got &.*/s, '')
    .replace(INVALID_CANARY, (_, field: string, problem: string) => `${field}${hideCanaryText(problem)}`);
  return long.reduce(
    (text, value) =>
      text.includes(value) ? text.replace(new RegExp(`(?<!\\w)${escapeRegExp(value)}(?!\\w)`, 'g'), HIDDEN) : text,
    plain,
  );
}
