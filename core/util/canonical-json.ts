/** JSON serialization that is independent of key order. Used only for comparing and hashing, never for requests. */

const hasValue = ([, value]: [string, unknown]): boolean => value !== undefined;
const byKey = ([left]: [string, unknown], [right]: [string, unknown]): number => (left < right ? -1 : 1);

/** Serializes with sorted keys. Like JSON.stringify, it omits undefined fields. */
export function canonicalJson(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map((item) => canonicalJson(item ?? null)).join(',')}]`;
  if (typeof value !== 'object' || value === null) return JSON.stringify(value ?? null);
  const fields = Object.entries(value).filter(hasValue).sort(byKey);
  return `{${fields.map(([key, item]) => `${JSON.stringify(key)}:${canonicalJson(item)}`).join(',')}}`;
}
