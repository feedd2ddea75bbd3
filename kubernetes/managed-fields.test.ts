import { expect, test } from 'vitest';
import { omitManagedFields } from './managed-fields.ts';

const TRICKY = ['kubelet', 'a]},"spec":{', '[[', '\\', '\\"]', ',"managedFields":[]'];

test.each(TRICKY)('removes only the managed fields if a manager, a key and an annotation contain %s', (text) => {
  const metadata = { name: 'a', annotations: { note: text, managedFields: text } };
  const managedFields = [{ manager: text, fieldsV1: { [`k:${JSON.stringify({ name: text })}`]: {} }, more: [[]] }];
  const spec = { containers: [{ args: [text] }] };
  const json = JSON.stringify({ metadata: { ...metadata, managedFields, later: [1] }, spec });
  const expected = { metadata: { ...metadata, later: [1] }, spec };
  expect(JSON.parse(omitManagedFields(`[${json},${json}]`))).toEqual([expected, expected]);
});

test.each(['{"metadata":{"name":"a"}}', '{"metadata":{"name":"a","managedFields":[{"manager":"]'])(
  'leaves %s unchanged',
  (json) => expect(omitManagedFields(json)).toBe(json),
);
