/**
 * Converts a zod schema to the structural OpenAPI schema that a CustomResourceDefinition requires. Unsupported
 * constructs throw, so that no constraint is dropped silently.
 */
import { z } from 'zod';

/** The supported keywords. Any other keyword is rejected. */
export interface StructuralSchema {
  description?: string;
  type?: string;
  format?: string;
  nullable?: boolean;
  default?: unknown;
  enum?: unknown[];
  pattern?: string;
  minLength?: number;
  maxLength?: number;
  minimum?: number;
  maximum?: number;
  minItems?: number;
  maxItems?: number;
  maxProperties?: number;
  required?: string[];
  properties?: Record<string, StructuralSchema>;
  additionalProperties?: StructuralSchema;
  items?: StructuralSchema;
  'x-kubernetes-int-or-string'?: true;
  'x-kubernetes-preserve-unknown-fields'?: true;
  'x-kubernetes-list-type'?: string;
  'x-kubernetes-list-map-keys'?: string[];
  'x-kubernetes-validations'?: Record<string, string>[];
}

/** A node of zod's JSON Schema output. It is already structural, except for unions and loose objects. */
type ZodNode = Omit<StructuralSchema, 'properties' | 'items' | 'additionalProperties'> & {
  anyOf?: ZodNode[];
  describedAt?: string;
  properties?: Record<string, ZodNode>;
  items?: ZodNode;
  additionalProperties?: ZodNode | boolean;
};

const COPIED_KEYWORDS = new Set([
  'description',
  'type',
  'format',
  'nullable',
  'default',
  'enum',
  'pattern',
  'minLength',
  'maxLength',
  'minimum',
  'maximum',
  'minItems',
  'maxItems',
  'maxProperties',
  'required',
  'x-kubernetes-list-type',
  'x-kubernetes-list-map-keys',
  'x-kubernetes-validations',
]);
const CONVERTED_KEYWORDS = new Set(['anyOf', 'properties', 'items', 'additionalProperties']);

const INT32_MAX = 2 ** 31 - 1;
const INT32_MIN = -(2 ** 31);

/** @throws Error that names the path of a construct that has no structural form. */
export function toStructural(schema: z.ZodType): StructuralSchema {
  const json = z.toJSONSchema(schema, {
    target: 'openapi-3.0',
    io: 'input',
    unrepresentable: 'throw',
    cycles: 'throw',
    reused: 'inline',
    override: ({ zodSchema, path }) => assertLossless(zodSchema, path),
  });
  return convert(json as ZodNode, '');
}

/** zod silently drops tuple order and regular expression flags. */
function assertLossless(schema: z.core.$ZodTypes, path: readonly (string | number)[]): void {
  const { type } = schema._zod.def;
  if (type === 'tuple' || type === 'intersection')
    throw new Error(`no structural form for the ${type} at .${path.join('.')}`);
  const { checks = [] } = schema._zod.def;
  if (
    checks.some(({ _zod: { def } }) => 'pattern' in def && def.pattern instanceof RegExp && def.pattern.flags !== '')
  ) {
    throw new Error(`no structural form for the flags of the pattern at .${path.join('.')}`);
  }
}

/** For an object that a CRD repeats. Its fields are described only at `path`, because a CRD's size is limited. */
export const describedAt = <T extends z.ZodType>(path: string, schema: T): T => schema.meta({ describedAt: path });

function withoutDescriptions({ description: _, ...node }: StructuralSchema): StructuralSchema {
  return {
    ...node,
    ...(node.items && { items: withoutDescriptions(node.items) }),
    ...(node.properties && { properties: mapValues(node.properties, withoutDescriptions) }),
  };
}

function convert({ describedAt, ...node }: ZodNode, path: string): StructuralSchema {
  if (describedAt !== undefined) {
    const description = `${node.description ?? ''} For its fields, see \`${describedAt}\`.`.trimStart();
    return { description, ...withoutDescriptions(convert(node, path)) };
  }
  if (node.anyOf !== undefined) return intOrString(node, node.anyOf, path);
  const result: StructuralSchema = withIntegerFormat(copyKeywords(node, path));
  if (node.items !== undefined) result.items = convert(node.items, `${path}[]`);
  // The API server drops an empty map, which Argo CD would report as drift.
  if (node.properties !== undefined && Object.keys(node.properties).length > 0) {
    result.properties = mapValues(node.properties, (child, name) => convert(child, `${path}.${name}`));
  }
  return { ...result, ...convertAdditionalProperties(node, path) };
}

/** Returns the keywords that need no conversion. */
function copyKeywords(node: ZodNode, path: string): StructuralSchema {
  const unknown = Object.keys(node).filter((key) => !COPIED_KEYWORDS.has(key) && !CONVERTED_KEYWORDS.has(key));
  if (unknown.length > 0) throw new Error(`no structural form for ${unknown.join(', ')} at ${path || 'the root'}`);
  return Object.fromEntries(Object.entries(node).filter(([key]) => COPIED_KEYWORDS.has(key)));
}

/** The only supported union is integer or string. The bounds of both branches are kept. */
function intOrString(node: ZodNode, branches: ZodNode[], path: string): StructuralSchema {
  const types = branches.map((branch) => branch.type).sort();
  if (types.join() !== 'integer,string') throw new Error(`no structural form for the union at ${path}`);
  const { anyOf: _, ...rest } = node;
  const bounds = branches.flatMap((branch) => Object.entries(withIntegerFormat(copyKeywords(branch, path))));
  const merged = Object.fromEntries(bounds.filter(([key]) => key !== 'type' && key !== 'format'));
  return { ...copyKeywords(rest, path), ...merged, 'x-kubernetes-int-or-string': true };
}

/**
 * Sets `format` and drops the bounds that it implies. The int32 maximum is kept, because the API server's error for a
 * format violation does not name the field.
 */
function withIntegerFormat(schema: StructuralSchema): StructuralSchema {
  if (schema.type !== 'integer') return schema;
  const { minimum, maximum, ...rest } = schema;
  const isInt32 = maximum !== undefined && maximum <= INT32_MAX;
  return {
    ...rest,
    ...(minimum === undefined || minimum <= INT32_MIN ? {} : { minimum }),
    ...(maximum === undefined || maximum > INT32_MAX ? {} : { maximum }),
    format: isInt32 ? 'int32' : 'int64',
  };
}

/** Loose objects preserve unknown fields, other objects prune them, and records keep their value schema. */
function convertAdditionalProperties(node: ZodNode, path: string): StructuralSchema {
  const { additionalProperties } = node;
  if (additionalProperties === undefined || additionalProperties === false) return {};
  const isLoose = additionalProperties === true || Object.keys(additionalProperties).length === 0;
  if (isLoose) return { 'x-kubernetes-preserve-unknown-fields': true };
  return { additionalProperties: convert(additionalProperties, `${path}.*`) };
}

function mapValues<A, B>(record: Record<string, A>, transform: (value: A, key: string) => B): Record<string, B> {
  return Object.fromEntries(Object.entries(record).map(([key, value]) => [key, transform(value, key)]));
}
