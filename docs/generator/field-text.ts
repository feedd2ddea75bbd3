/** Renders what the reference says about one field: its type, its constraints and its description. */
import { isDeepStrictEqual } from 'node:util';
import type { StructuralSchema } from '../../crds/structural.ts';
import { code, escapeText, joinWords } from './markdown.ts';

const MAX_INT32 = 2 ** 31 - 1;

interface Shorthand {
  name: string;
  /** The names of the subfields, all of which a field of this type has. */
  fields: string[];
  /** Tells this type from another one with the same subfields. */
  description?: RegExp;
  definition: string;
}

/** Objects that many fields have as their type. A page defines each of them once. */
export const SHORTHANDS: readonly Shorthand[] = [
  {
    name: 'Secret key',
    fields: ['name', 'key'],
    description: /Secret key /,
    definition:
      'A Secret key has two required fields: the `name` of a Secret in the same namespace, and a `key` in its data. Values are cached for 10 seconds.',
  },
  {
    name: 'label selector',
    fields: ['matchLabels', 'matchExpressions'],
    definition:
      'A label selector has `matchLabels` and `matchExpressions` (`key`, `operator`, `values`), as everywhere in Kubernetes.',
  },
];

export const findShorthand = (schema: StructuralSchema): Shorthand | undefined =>
  SHORTHANDS.find(
    ({ fields, description }) =>
      isDeepStrictEqual(Object.keys(schema.properties ?? {}), fields) &&
      (description?.test(schema.description ?? '') ?? true),
  );

export const elementOf = (schema: StructuralSchema): StructuralSchema =>
  schema.items ?? schema.additionalProperties ?? schema;

export const describeSpec = (schema: StructuralSchema, isRequired: boolean): string =>
  withDescription([typeName(schema, schema.description), isRequired && 'required', ...constraints(schema)], schema);

/** Only the controller writes a status, so a reader needs no more of the type than its shape and an enum's values. */
export const describeStatus = (schema: StructuralSchema): string =>
  withDescription([schema.items ? 'list' : listValues(schema, schema.description)], schema);

function withDescription(traits: (string | false | undefined)[], { description = '' }: StructuralSchema): string {
  const text = traits.filter(Boolean).join(', ');
  return `${text && ` (${text})`}: ${escapeText(description)}`;
}

/** The values of an enum, unless the description names them all. */
function listValues(schema: StructuralSchema, description = ''): string | undefined {
  const values = schema.enum?.map((value) => code(String(value || '""')));
  return values?.some((value) => !description.includes(value)) ? joinWords(values, 'or') : undefined;
}

/** Undefined for a string, for an object with subfields, and for a type that the description shows. */
function typeName(schema: StructuralSchema, description: string | undefined): string | undefined {
  const element = elementOf(schema);
  if (element !== schema) {
    const [collection, name] = [schema.items ? 'list' : 'map', typeName(element, description)];
    return name === undefined ? collection : `${collection} of ${name}`;
  }
  if (schema['x-kubernetes-int-or-string']) return 'integer or string';
  if (schema.type === 'string') return listValues(schema, description);
  if (schema.type === 'boolean' && description?.startsWith('If true')) return undefined;
  if (schema.properties === undefined) return schema.type ?? 'any';
  const name = findShorthand(schema)?.name;
  return name !== undefined && description?.includes(name) ? undefined : name;
}

/** The defaults that the controller applies are in the descriptions. Those of an object are shown on its fields. */
function constraints(schema: StructuralSchema): string[] {
  const { minimum = 0, maximum = MAX_INT32, maxItems, default: fallback } = schema;
  const [hasMinimum, hasMaximum] = [minimum > 0, maximum < MAX_INT32];
  return [
    hasMinimum && (hasMaximum ? `${minimum} to ${maximum}` : `at least ${minimum}`),
    !hasMinimum && hasMaximum && `at most ${maximum}`,
    maxItems !== undefined && `at most ${maxItems}`,
    fallback !== undefined && typeof fallback !== 'object' && `default \`${fallback}\``,
  ].filter((text) => text !== false);
}
