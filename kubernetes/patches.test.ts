import { expect, test } from 'vitest';
import { contentTypeOf, mergePatch, type Patch, serializePatch, strategicPatch } from './patches.ts';

test.each<[Patch, string]>([
  [{ kind: 'merge', body: {} }, 'application/merge-patch+json'],
  [{ kind: 'strategic', body: {} }, 'application/strategic-merge-patch+json'],
  [{ kind: 'json', operations: [] }, 'application/json-patch+json'],
  [{ kind: 'apply', body: { metadata: { name: 'a' } }, force: true }, 'application/apply-patch+yaml'],
])('%o has its content type', (patch, want) => {
  expect(contentTypeOf(patch)).toBe(want);
});

test('merges preconditions into the patched metadata', () => {
  const preconditions = { uid: 'u', resourceVersion: '7' };
  const patch = mergePatch(preconditions, { metadata: { labels: { a: null } }, spec: { x: 1 } });
  expect(JSON.parse(serializePatch(patch))).toEqual({
    metadata: { labels: { a: null }, uid: 'u', resourceVersion: '7' },
    spec: { x: 1 },
  });
});

test('omits unset preconditions', () => {
  expect(serializePatch(strategicPatch({ uid: 'u' }, {}))).toBe('{"metadata":{"uid":"u"}}');
});

test('a JSON patch is its list of operations', () => {
  expect(serializePatch({ kind: 'json', operations: [{ op: 'remove', path: '/a' }] })).toBe(
    '[{"op":"remove","path":"/a"}]',
  );
});
