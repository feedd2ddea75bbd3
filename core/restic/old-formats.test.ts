import { expect, test } from 'vitest';
import { isOwnWithoutTag } from './old-formats.ts';

test("a snapshot of 0.4.0 is this cluster's only if the controller knows it as such", () => {
  const id = '3f'.repeat(32);
  const known = new Set([id]);
  const results = [
    isOwnWithoutTag(id, known, []),
    isOwnWithoutTag(id, new Set(), []),
    isOwnWithoutTag(id, known, ['3f3f3f3f']),
  ];
  expect(results).toEqual([true, false, false]);
});
