/**
 * Lets similar JSON objects hold their equal parts once. The pods of a revision differ in little but names, addresses
 * and times. No value changes, so a reader cannot miss a field, as it could after trimming. Code must therefore
 * never mutate a cached object.
 */

type Parts = Record<string, unknown>;

/** Replaces each part of `object` that equals the same part of `similar` with that part. Never changes `similar`. */
export function shareEqualParts<T extends object>(object: T, similar: T): void {
  share(object, similar);
}

/** Returns whether the two are equal. */
function share(value: unknown, similar: unknown): boolean {
  if (value === similar) return true;
  if (typeof value !== 'object' || typeof similar !== 'object' || value === null || similar === null) return false;
  if (Array.isArray(value)) return Array.isArray(similar) && shareItems(value, similar);
  return !Array.isArray(similar) && shareFields(value as Parts, similar as Parts);
}

function shareItems(items: unknown[], similar: unknown[]): boolean {
  let equalItems = 0;
  for (let index = 0; index < Math.min(items.length, similar.length); index += 1) {
    if (!share(items[index], similar[index])) continue;
    items[index] = similar[index];
    equalItems += 1;
  }
  return equalItems === items.length && equalItems === similar.length;
}

/** The order of the keys counts, so that the JSON text of the object stays the same. */
function shareFields(fields: Parts, similar: Parts): boolean {
  const [keys, similarKeys] = [Object.keys(fields), Object.keys(similar)];
  let isEqual = keys.length === similarKeys.length;
  for (let index = 0; index < keys.length; index += 1) {
    const key = keys[index]!;
    const isShared = Object.hasOwn(similar, key) && share(fields[key], similar[key]);
    // Also for a string, of which each parse makes a copy.
    if (isShared) fields[key] = similar[key];
    isEqual &&= isShared && key === similarKeys[index];
  }
  return isEqual;
}
