/** Helpers for traversing JSON of unknown shape. */

export type Fields = Record<string, unknown>;

export const isFields = (value: unknown): value is Fields =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

/** Returns the value if it is an object, and an empty object otherwise. */
export const fieldsOf = (value: unknown): Fields => (isFields(value) ? value : {});

/** Returns the value if it is an array, and an empty array otherwise. */
export const itemsOf = (value: unknown): unknown[] => (Array.isArray(value) ? value : []);

export const withoutUndefined = <T extends object>(fields: T): T =>
  Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined)) as T;

/** Returns a copy with `change` applied to one field, or `fields` itself if the field is absent. */
export function mapField(fields: Fields, key: string, change: (value: unknown) => unknown): Fields {
  return fields[key] === undefined ? fields : { ...fields, [key]: change(fields[key]) };
}

/** Maps each object in an array. Other values pass through unchanged. */
export const mapItems =
  (change: (item: Fields) => Fields) =>
  (value: unknown): unknown =>
    Array.isArray(value) ? value.map((item) => (isFields(item) ? change(item) : item)) : value;

/** Maps an object. Other values pass through unchanged. */
export const mapObject =
  (change: (fields: Fields) => Fields) =>
  (value: unknown): unknown =>
    isFields(value) ? change(value) : value;

/** Undefined if the text is missing, malformed or a JSON scalar. */
export function parseObject(text: string | undefined): Fields | undefined {
  if (text === undefined) return undefined;
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === 'object' && value !== null ? (value as Fields) : undefined;
  } catch {
    return undefined;
  }
}

export const unlessEmpty = <T extends object>(value?: T): T | undefined =>
  Object.keys(value ?? {}).length > 0 ? value : undefined;
