/** Finds the fields of the canary annotation that its schema does not have, and says what to write instead. */
import { z } from 'zod';
import { adviseOnForeignField } from './canary-foreign-fields.ts';
import { findSimilar } from './similar-name.ts';
import type { StructuralSchema } from './structural.ts';

const MAX_SHOWN_LENGTH = 64;

interface UnknownField {
  parent: PropertyKey[];
  parentSchema: StructuralSchema;
  name: string;
  value: unknown;
}

/**
 * Returns one message for each name, because the same mistake is usually in every step. A missing quote or a wrong indent
 * can turn a part of a secret argument into a field at any level. So with `hasArguments`, only recognized names are shown.
 */
export function findUnknownFields(
  value: unknown,
  root: StructuralSchema,
  { hasArguments }: { hasArguments: boolean },
): string[] {
  const messages = new Map<string, string>();
  for (const field of listUnknown(value, root, [])) {
    if (messages.has(field.name)) continue;
    const path = z.core.toDotPath([...field.parent, field.name.slice(0, MAX_SHOWN_LENGTH)]);
    const advice = advise(field, root);
    const subject =
      advice === undefined && hasArguments
        ? `${z.core.toDotPath(field.parent) || 'it'} has an unknown field, or a value that needs quotes`
        : `${path} is not a known field`;
    const known = Object.keys(field.parentSchema.properties ?? {});
    messages.set(field.name, `${subject}: ${advice ?? `the fields here are ${known.join(', ')}`}`);
  }
  return [...new Set(messages.values())];
}

/** Skips values of the wrong type, which the schema reports. */
function listUnknown(given: unknown, schema: StructuralSchema, parent: PropertyKey[]): UnknownField[] {
  const { items, properties } = schema;
  if (Array.isArray(given))
    return items === undefined ? [] : given.flatMap((item, index) => listUnknown(item, items, [...parent, index]));
  if (typeof given !== 'object' || given === null || properties === undefined) return [];
  return Object.entries(given).flatMap(([name, value]) =>
    Object.hasOwn(properties, name)
      ? listUnknown(value, properties[name]!, [...parent, name])
      : [{ parent, parentSchema: schema, name, value }],
  );
}

function advise({ parentSchema, name, value }: UnknownField, root: StructuralSchema): string | undefined {
  const known = Object.keys(parentSchema.properties ?? {});
  const foreign = adviseOnForeignField(name, value);
  if (foreign !== undefined) return foreign;
  const similar = findSimilar(name, known);
  if (similar !== undefined) return `write ${similar} instead`;
  const place = findPlace(name, parentSchema) ?? findPlace(name, root);
  if (place === undefined) return undefined;
  return place.length === 0 ? 'it belongs at the top level' : `it belongs under ${place.join('.')}`;
}

/** The shortest path from `schema` to an object that has the field. */
function findPlace(name: string, schema: StructuralSchema): string[] | undefined {
  const { properties = {} } = schema.items ?? schema;
  if (Object.hasOwn(properties, name)) return [];
  const places = Object.entries(properties).flatMap(([key, child]) => {
    const rest = findPlace(name, child);
    return rest === undefined ? [] : [[key, ...rest]];
  });
  return places.sort((left, right) => left.length - right.length)[0];
}
