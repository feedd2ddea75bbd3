import { expect, test } from 'vitest';
import { computeNode } from '../../../test/support/fixtures/compute-nodes.ts';
import { admitLocally } from './local-admission.ts';

const OTHER_IMAGE = { image: { containerDisk: 'other:1' } };

test("refuses a change of a VM's image, unless the VM was restored from a backup", () => {
  const admitOver = (spec: object) => () =>
    admitLocally({ ...computeNode('db', OTHER_IMAGE) }, computeNode('db', spec, { bootCount: 1 }));
  expect(admitOver({ image: { containerDisk: 'first:1' } })).toThrow(
    'spec.image: The field image is immutable, unless root.onImageChange is Rebuild',
  );
  expect(admitOver({ image: { backup: 'monday' } })).not.toThrow();
});

test('refuses an unknown field of the metadata, as kubectl does', () => {
  const vm = computeNode('db');
  const misspelled = { ...vm, metadata: { ...vm.metadata, label: { ring: 'test' } } };
  expect(() => admitLocally(misspelled, undefined)).toThrow('unknown field "metadata.label"');
});
