/**
 * Runs the cases of test/integration/crds through zod, which must report the same fields and messages as the API
 * server.
 */
import { describe, expect, test } from 'vitest';
import type { z } from 'zod';
import { INVALID_CASES } from '../test/integration/crds/invalid.ts';
import { change, type Manifest } from '../test/integration/crds/objects.ts';
import { VALID_CASES } from '../test/integration/crds/valid.ts';
import { KIND_DEFINITIONS } from './definition.ts';

/** Formats the path as the API server does, such as `spec.metrics[0].name`. */
function formatFieldPath(issue: z.core.$ZodIssue): string {
  return issue.path.reduce<string>(
    (path, part) => path + (typeof part === 'number' ? `[${part}]` : `.${String(part)}`),
    'spec',
  );
}

function validate({ kind, spec }: Manifest): { field: string; message: string }[] {
  const schema = KIND_DEFINITIONS.find((definition) => definition.kind === kind)?.spec;
  const issues = schema?.safeParse(spec).error?.issues ?? [];
  return issues.map((issue) => ({ field: formatFieldPath(issue), message: issue.message }));
}

describe('rejects invalid specs at the same field as the API server', () => {
  test.each(INVALID_CASES)('$name', ({ object, set, wantPath, wantMessage = '' }) => {
    expect(validate(change(object(), set))).toContainEqual({
      field: wantPath,
      message: expect.stringContaining(wantMessage),
    });
  });
});

describe('accepts unusual but valid specs', () => {
  test.each(VALID_CASES)('$name', ({ object, set }) => {
    expect(validate(change(object(), set))).toEqual([]);
  });
});
