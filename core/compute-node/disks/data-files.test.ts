/** A data disk beside the root disk, as the plan of its VM shows it. */
import { expect, test } from 'vitest';
import { type Changes, OPTIONS, scenario } from '../../../test/support/fixtures/vm-scenario.ts';
import { findCondition } from '../../util/conditions.ts';
import { findCopyObstacle } from '../backup/active-copy.ts';
import { describeUnsavedDisks } from '../backup/disks.ts';
import { toDefinition } from '../definition.ts';
import { allocationAnnotation } from '../machine-change.ts';
import { findObstacle } from '../migration/eligibility.ts';
import { needsReceiver } from '../migration/peer.ts';
import { ALLOCATION_ANNOTATION } from '../names.ts';
import { filterNode } from '../placement/filters.ts';
import type { NodeInventory } from '../placement/types.ts';
import { planVm } from '../plan.ts';
import { volumeClaimExpansion } from './growth.ts';

const ENTRY = { name: 'data', sizeGiB: 100 };
const FILE = { name: 'data', volumeMode: 'Filesystem' };

function plan(entries: object[], files: object[], changes: Changes = {}) {
  const machine = { vcpus: 1, memoryMiB: 128, networkMode: 'Nat', dataDisks: entries.length > 0 ? [FILE] : undefined };
  const { vm, pod, instance } = scenario({
    ...changes,
    spec: { network: { mode: 'Nat' }, dataDisks: entries, ...changes.spec },
    placement: { machine, ...changes.placement },
    agent: { dataDiskFiles: files, rootSizeGiB: 10, ...changes.agent },
  });
  pod.metadata.annotations![ALLOCATION_ANNOTATION] = allocationAnnotation(vm.status.placement);
  Object.assign(vm.status, planVm(vm, instance, OPTIONS).status);
  const condition = (type: string) => findCondition(vm.status.conditions, type);
  return { vm, instance, condition, disk: toDefinition(vm, vm.status.placement, instance).dataDisks?.[0] };
}

const inClaimOf = (sizeGiB: number): Changes => {
  const size = { requestMiB: sizeGiB * 1024, capacityMiB: sizeGiB * 1024 };
  return { placement: { claimName: 'root' }, instance: { claims: [{ name: 'root', isManaged: true, ...size }] } };
};

test('it grows without a restart, and its VM moves live into a full pod', () => {
  const { vm, condition, disk } = plan([ENTRY], [{ name: 'data', sizeGiB: 50 }]);
  expect(disk).toEqual({ ...FILE, sizeMiB: 102_400, growToMiB: 102_400 });
  expect([condition('LiveMigratable')?.status, condition('RestartRequired')]).toEqual(['True', undefined]);
  expect(needsReceiver(vm, vm.status.placement)).toBe(false);
});

test('the root claim is expanded for all files, and no disk grows before it has room', () => {
  const files = [
    { name: 'data', sizeGiB: 50 },
    { name: 'removed', sizeGiB: 40 },
  ];
  const small = plan([ENTRY], files, inClaimOf(108));
  expect(volumeClaimExpansion(small.vm, small.instance)).toEqual({ name: 'root', sizeGiB: 162 });
  expect(small.disk?.growToMiB).toBeUndefined();
  expect(small.condition('DiskResizePending')?.message).toContain('root needs a capacity of 162Gi');
  const large = plan([ENTRY], files, inClaimOf(162));
  expect([large.disk?.growToMiB, large.condition('DiskResizePending')]).toEqual([102_400, undefined]);
});

test('a file that is larger than its entry keeps its size', () => {
  expect(plan([ENTRY], [{ name: 'data', sizeGiB: 200 }]).condition('DiskResizePending')?.reason).toBe('CannotShrink');
});

test('the file of a removed entry is reported, with the command that erases it', () => {
  expect(plan([], [ENTRY]).condition('DataDiskUnused')?.message).toMatch(
    /data \(100 GiB\).* rm .vm.state.data-data.qcow2$/,
  );
  expect(plan([ENTRY], [ENTRY]).condition('DataDiskUnused')).toBeUndefined();
});

test('a backup of the root disk alone would lack it, unless it is excluded', () => {
  expect(describeUnsavedDisks(plan([ENTRY], []).vm, [])).toBe('spec.dataDisks[data]');
  expect(describeUnsavedDisks(plan([{ ...ENTRY, excludeFromBackups: true }], []).vm, [])).toBe('');
});

test.for<[string, object[], object[], boolean]>([
  ['an entry', [ENTRY], [], true],
  ['only a file, as in a mover', [], [ENTRY], true],
  ['neither', [], [], false],
])('with %s, whether the agents of 0.9.0 are kept away', ([, entries, files, isRefused]) => {
  const { vm, instance } = plan(entries, files, { runtime: { protocol: 2 } });
  const reason = isRefused ? 'AgentOutdated' : undefined;
  expect([findObstacle(vm, instance)?.reason, findCopyObstacle(vm, instance, 'Source')?.reason]).toEqual([
    reason,
    reason,
  ]);
  const node = { name: 'other', labels: {}, taints: [], isSchedulable: true, protocol: 2 } as unknown as NodeInventory;
  expect(filterNode(vm, node)).toBe(isRefused ? 'oldAgent' : undefined);
});
