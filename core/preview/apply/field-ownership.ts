/** What a server-side apply removes and what it conflicts with, from the `fieldsV1` sets in `managedFields`. */
import { canonicalJson } from '../../util/canonical-json.ts';
import { type Fields, fieldsOf, isFields, itemsOf, parseObject } from '../../util/plain-json.ts';

const hasChildren = (set: Fields): boolean => Object.keys(set).some((key) => key !== '.');

/** A manifest may leave out a key that has a default, such as the protocol of a port. */
function isItem(key: string, item: unknown): boolean {
  const fields: Fields = { protocol: 'TCP', ...fieldsOf(item) };
  const wanted = key.startsWith('k:') ? parseObject(key.slice(2)) : undefined;
  return wanted !== undefined && Object.entries(wanted).every(([name, value]) => fields[name] === value);
}

const childOf = (value: unknown, key: string): unknown =>
  key.startsWith('f:') ? fieldsOf(value)[key.slice(2)] : itemsOf(value).find((item) => isItem(key, item));

export function uniteSets(sets: Fields[]): Fields {
  const keys = [...new Set(sets.flatMap((set) => Object.keys(set)))];
  return Object.fromEntries(keys.map((key) => [key, uniteSets(sets.map((set) => fieldsOf(set[key])))]));
}

/** Removes what only `owned` has and the manifest does not set again. Undefined if nothing is left. */
export function withoutDroppedFields(live: unknown, manifest: unknown, owned: Fields, others: Fields[]): unknown {
  // An object or list without children in the set is atomic, so the manifest replaces all of it.
  const isReplaced = manifest === undefined || (typeof live === 'object' && !hasChildren(owned));
  if (isReplaced && others.length === 0) return undefined;
  const prune = (key: string | undefined, child: unknown): unknown => {
    if (key === undefined || !(key in owned)) return child;
    const sets = others.flatMap((set) => (key in set ? [fieldsOf(set[key])] : []));
    return withoutDroppedFields(child, childOf(manifest, key), fieldsOf(owned[key]), sets);
  };
  if (Array.isArray(live)) {
    const keyOf = (item: unknown): string | undefined => Object.keys(owned).find((key) => isItem(key, item));
    return live.map((item) => prune(keyOf(item), item)).filter((item) => item !== undefined);
  }
  if (!isFields(live)) return live;
  const entries = Object.entries(live).map(([name, child]) => [name, prune(`f:${name}`, child)]);
  return Object.fromEntries(entries.filter(([, child]) => child !== undefined));
}

/** The paths in another manager's set to which the manifest gives a new value. */
export function findConflicts(live: unknown, manifest: unknown, set: Fields, path = ''): string[] {
  if (manifest === undefined || live === undefined) return [];
  if (!hasChildren(set)) {
    const isContainer = isFields(live) && isFields(manifest);
    return isContainer || canonicalJson(live) === canonicalJson(manifest) ? [] : [path];
  }
  return Object.entries(set).flatMap(([key, child]) => {
    const segment = key.startsWith('f:')
      ? `.${key.slice(2)}`
      : `[${Object.values(parseObject(key.slice(2)) ?? {}).join()}]`;
    return findConflicts(childOf(live, key), childOf(manifest, key), fieldsOf(child), `${path}${segment}`);
  });
}
