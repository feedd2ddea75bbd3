/** Finds the fields in which two objects differ. It returns no values, which may be secret. */
import { canonicalJson } from '../util/canonical-json.ts';
import { type Fields, fieldsOf, isFields } from '../util/plain-json.ts';
import type { FieldPath } from './editors.ts';

/** A path ends at a list item that was added or removed, and at a list whose items have no unique names. */
export function findChangedFields(before: unknown, after: unknown, path: FieldPath = []): FieldPath[] {
  if (canonicalJson(before) === canonicalJson(after)) return [];
  const isItem = typeof path.at(-1) === 'object';
  if (isItem && (before === undefined || after === undefined)) return [path];
  const found = findInChildren(before, after, path);
  // The order of a list can differ too, and an empty object can be added.
  return found.length > 0 ? found : [path];
}

function findInChildren(before: unknown, after: unknown, path: FieldPath): FieldPath[] {
  const isList = Array.isArray(before ?? after);
  const [left, right] = [before, after].map((value) => (isList ? byName(value ?? []) : fieldsOf(value)));
  if (left === undefined || right === undefined) return [];
  const keys = [...new Set([...Object.keys(left), ...Object.keys(right)])];
  const own = (fields: Fields, key: string): unknown => (Object.hasOwn(fields, key) ? fields[key] : undefined);
  return keys.flatMap((key) =>
    findChangedFields(own(left, key), own(right, key), [...path, isList ? { name: key } : key]),
  );
}

function byName(list: unknown): Fields | undefined {
  if (!Array.isArray(list)) return undefined;
  const named = list.flatMap((item) => (isFields(item) && typeof item.name === 'string' ? [[item.name, item]] : []));
  const items = Object.fromEntries(named) as Fields;
  return Object.keys(items).length === list.length ? items : undefined;
}

/** `spec.containers[game].env[MODE].value` or `metadata.labels["app.kubernetes.io/version"]` */
export const formatPath = (path: FieldPath): string =>
  path
    .map((step, index) => {
      if (typeof step !== 'string') return `[${step.name}]`;
      if (!/^\w+$/.test(step)) return `["${step}"]`;
      return index === 0 ? step : `.${step}`;
    })
    .join('');
