/** Rebuilds what a manager has applied, like client-go's `ExtractInto`, for Services, routes and PodDisruptionBudgets. */
import { canonicalJson } from './canonical-json.ts';
import { type Fields, fieldsOf, itemsOf } from './plain-json.ts';

/**
 * `fieldsV1` has the same leaf for an atomic value and for a container that was applied empty. Only the schema tells them
 * apart, so these are the containers of the three kinds whose members have owners of their own.
 */
const EMPTY_CONTAINERS: ReadonlyMap<string, unknown> = new Map<string, unknown>([
  ['.metadata', {}],
  ['.metadata.annotations', {}],
  ['.metadata.labels', {}],
  ['.metadata.finalizers', []],
  ['.metadata.ownerReferences', []],
  ['.spec', {}],
  ['.spec.ports', []],
  ['.spec.sessionAffinityConfig', {}],
  ['.spec.sessionAffinityConfig.clientIP', {}],
  ['.status', {}],
]);

/** Returns the part of `object` that `fieldsV1` lists. Applying it under that manager's name changes nothing. */
export const extractFields = (object: object, fieldsV1: Fields = {}): Fields => extractMap(object, fieldsV1, '');

function extract(value: unknown, owned: Fields, path: string): unknown {
  const keys = Object.keys(owned).filter((key) => key !== '.');
  if (keys.length === 0) return EMPTY_CONTAINERS.get(path) ?? value;
  if (value === undefined) return undefined;
  return Array.isArray(value) ? extractList(value, owned, path) : extractMap(value, owned, path);
}

function extractMap(value: unknown, owned: Fields, path: string): Fields {
  const fields = new Map(Object.entries(fieldsOf(value)));
  const entries = Object.entries(owned)
    .filter(([key]) => key.startsWith('f:'))
    .map(([key, children]) => [key.slice(2), fieldsOf(children)] as const)
    .map(([name, children]) => [name, extract(fields.get(name), children, `${path}.${name}`)]);
  return Object.fromEntries(entries.filter(([, field]) => field !== undefined));
}

/** Keeps the order of the list, because an apply also sets that. */
const extractList = (items: unknown, owned: Fields, path: string): unknown[] =>
  itemsOf(items).flatMap((item, index) => {
    const key = Object.keys(owned).find((each) => identifies(each, item, index));
    return key === undefined ? [] : [extract(item, fieldsOf(owned[key]), `${path}[]`)];
  });

/** An item is named by its key fields (`k:`), its value (`v:`) or its index (`i:`). */
function identifies(key: string, item: unknown, index: number): boolean {
  if (key === '.') return false;
  const wanted: unknown = JSON.parse(key.slice(2));
  if (key.startsWith('i:')) return wanted === index;
  if (key.startsWith('v:')) return canonicalJson(wanted) === canonicalJson(item);
  return Object.entries(fieldsOf(wanted)).every(([name, value]) => fieldsOf(item)[name] === value);
}
