import { expect, test } from 'vitest';
import { OPTIONS, scenario } from '../../../test/support/fixtures/vm-scenario.ts';
import { DEFINITION_ANNOTATION } from '../names.ts';
import { planVm } from '../plan.ts';
import { creatorOf } from './old-formats.ts';

test('a disk of 0.2 has the size that it was created with, although the spec asks for more', () => {
  const { vm, pod, instance } = scenario({ spec: { root: { sizeGiB: 2000 } } });
  pod.metadata.annotations![DEFINITION_ANNOTATION] = '{"name":"db","sizeGiB":20,"requireDisk":true}';
  const { rootSizeGiB, conditions } = planVm(vm, instance, OPTIONS).status;
  expect([rootSizeGiB, conditions?.at(-1)?.type]).toEqual([20, 'DiskResizePending']);
});

test('a claim of 0.2 belongs to the VM in its label', () => {
  const labels = {
    'compute.holdfast.dev/name': 'db',
    'compute.holdfast.dev/instance': '6f1f1c0e-5b0a-4c57-9a53-0d5d3f6c1a11',
  };
  expect(creatorOf({ metadata: { namespace: 'games', name: 'vm-db-6f1f1c0e', labels } })).toEqual({ name: 'db' });
});
