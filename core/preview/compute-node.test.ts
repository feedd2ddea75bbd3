import { expect, test } from 'vitest';
import { scenario } from '../../test/support/fixtures/vm-scenario.ts';
import { previewVm } from './compute-node.ts';

const LARGER = { resources: { vcpus: 2, memoryMiB: 128 } };
const resize = (appliesAt: string) => ({ fields: ['spec.resources'], appliesAt });

test.for<[object, object, object]>([
  [{ podLabels: { a: 'b' } }, {}, { power: 'none', machineChange: undefined }],
  [LARGER, {}, { power: 'none', machineChange: resize('nextRestart') }],
  [{ ...LARGER, restart: { id: '1' } }, {}, { power: 'restart', machineChange: resize('now') }],
  [{ ...LARGER, powerState: 'Stopped' }, {}, { power: 'stop', machineChange: resize('nextStart') }],
  [LARGER, { labels: { 'holdfast.dev/release': 'vms' } }, { power: 'none', machineChange: resize('release') }],
  [{ root: { sizeGiB: 20 } }, {}, { power: 'none', growsDiskToGiB: 20 }],
])('previews the edit %j with %j', ([spec, metadata, expected]) => {
  expect(previewVm(scenario({}).vm, scenario({ spec, metadata }).vm, 0)).toMatchObject(expected);
});

test('a VM that a command has stopped stays stopped', () => {
  const { vm } = scenario({});
  vm.status.power = { ...vm.status.power, state: 'Stopped', source: 'Command' };
  expect(previewVm(vm, scenario({ spec: { restart: { id: '1' } } }).vm, 0).power).toBe('none');
});
