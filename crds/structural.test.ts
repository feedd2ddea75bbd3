import { describe, expect, test } from 'vitest';
import { z } from 'zod';
import { describedAt, toStructural } from './structural.ts';

describe('converts zod schemas to structural schemas', () => {
  const cases: { name: string; schema: z.ZodType; want: object }[] = [
    {
      name: 'a repeated object refers to the first for its fields',
      schema: describedAt('first', z.object({ a: z.boolean().optional().describe('Long.') })).describe('Second.'),
      want: {
        type: 'object',
        description: 'Second. For its fields, see `first`.',
        properties: { a: { type: 'boolean' } },
      },
    },
    {
      name: 'a loose object preserves unknown fields',
      schema: z.looseObject({ a: z.string() }),
      want: {
        type: 'object',
        required: ['a'],
        properties: { a: { type: 'string' } },
        'x-kubernetes-preserve-unknown-fields': true,
      },
    },
    {
      name: 'a strict object omits additionalProperties and relies on pruning',
      schema: z.strictObject({ a: z.string().optional() }),
      want: { type: 'object', properties: { a: { type: 'string' } } },
    },
    {
      name: 'a record keeps its value schema',
      schema: z.record(z.string(), z.string().max(3)),
      want: { type: 'object', additionalProperties: { type: 'string', maxLength: 3 } },
    },
    {
      name: 'a union of integer and string becomes int-or-string with the bounds of both',
      schema: z.union([z.int32().min(0), z.string().max(5)]),
      want: { minimum: 0, maximum: 2147483647, maxLength: 5, 'x-kubernetes-int-or-string': true },
    },
    {
      name: 'int32 keeps its upper bound, because the API server names no field for a violated format',
      schema: z.int32(),
      want: { type: 'integer', maximum: 2147483647, format: 'int32' },
    },
    {
      name: 'a safe integer becomes int64 without the safe-integer bounds',
      schema: z.int().min(0),
      want: { type: 'integer', minimum: 0, format: 'int64' },
    },
    {
      name: 'a nullable object keeps its properties',
      schema: z.object({ a: z.string().optional() }).nullable(),
      want: { type: 'object', nullable: true, properties: { a: { type: 'string' } } },
    },
    {
      name: 'a default does not make the field required',
      schema: z.object({ a: z.int32().default(1) }),
      want: {
        type: 'object',
        properties: { a: { type: 'integer', default: 1, maximum: 2147483647, format: 'int32' } },
      },
    },
  ];

  test.each(cases)('$name', ({ schema, want }) => {
    expect(toStructural(schema)).toEqual(want);
  });
});

describe('rejects unsupported constructs and reports their path', () => {
  const cases: { name: string; schema: z.ZodType; want: RegExp }[] = [
    {
      name: 'a union of objects',
      schema: z.object({ a: z.union([z.object({ b: z.string() }), z.object({ c: z.string() })]) }),
      want: /union at \.a/,
    },
    { name: 'a union of three', schema: z.array(z.union([z.int32(), z.string(), z.boolean()])), want: /union at \[\]/ },
    { name: 'a tuple', schema: z.object({ a: z.tuple([z.string(), z.int32()]) }), want: /tuple at .*a/ },
    {
      name: 'a pattern with flags',
      schema: z.object({ a: z.string().regex(/x/i) }),
      want: /flags of the pattern at .*a/,
    },
    {
      name: 'a schema with an id',
      schema: z.object({ a: z.string().meta({ id: 'named' }) }),
      want: /\$ref|definitions|id/,
    },
    { name: 'a date', schema: z.date(), want: /[Dd]ate/ },
    {
      name: 'an unknown keyword at the root',
      schema: z.string().meta({ surprise: true }),
      want: /surprise at the root/,
    },
  ];

  test.each(cases)('$name', ({ schema, want }) => {
    expect(() => toStructural(schema)).toThrow(want);
  });
});
